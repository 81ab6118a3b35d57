import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { TaskBatchSchema } from '@cell/proto';
import { isApiError } from './api-error.ts';
import { type QueuedKey, taskSubject } from './lanes.ts';
import { renderBatchKey } from './names.ts';
import type { Queue } from './open-queue.ts';
import { type SendOptions, STORE_REFUSED, untilStored } from './until-stored.ts';

/** Resolves once the servers have it on their disks. Tries for as long as it takes; sent twice, it is there once. */
export async function sendBatch(
  queue: Queue,
  key: QueuedKey,
  batch: MessageInitShape<typeof TaskBatchSchema>,
  options: SendOptions,
): Promise<void> {
  const bytes = toBinary(TaskBatchSchema, create(TaskBatchSchema, batch));
  // The same wherever its lane is; but what waited for its time is sent a second time.
  const msgID = `${key.when}.${renderBatchKey(key)}`;
  await untilStored(options, async () => {
    try {
      await queue.jetstream.publish(taskSubject(queue.names, key), bytes, { msgID });
    } catch (error) {
      // It is there from an earlier try.
      if (isApiError(error, [STORE_REFUSED]) && error.message.includes('per subject')) return;
      throw error;
    }
  });
}
