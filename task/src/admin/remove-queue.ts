import { isApiError } from '../queue/api-error.ts';
import type { Queue } from '../queue/open-queue.ts';
import { patiently } from '../queue/patiently.ts';

/** "Stream not found": few have any for large values; or it was removed, and only the answer did not come. */
const NOT_FOUND = [10_059];

/** With all that is in it. The one by which queues are listed goes last, so that it can be done again. */
export async function removeQueue({ connection, manager, names }: Queue): Promise<void> {
  const { largeStreams, failedStream, resultStream, taskStream } = names;
  for (const stream of [...Object.values(largeStreams), failedStream, resultStream, taskStream]) {
    await patiently(() => manager.streams.delete(stream)).catch((error: unknown) => {
      if (!isApiError(error, NOT_FOUND)) throw error;
    });
  }
  connection.publish(names.limits);
  await connection.flush();
}
