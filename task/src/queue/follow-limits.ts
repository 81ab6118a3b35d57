import { isApiError } from './api-error.ts';
import { NOT_FOUND, type Queue } from './open-queue.ts';

/** Servers tell of a change once, and that may get lost. */
const READ_MS = 30_000;

/** Keeps the limits of a queue up to date, until its connection is closed. */
export function followLimits({ connection, server, manager, names, limits }: Queue): void {
  let reading = Promise.resolve();
  const read = () => {
    // One after another: an earlier answer must not come last.
    reading = reading
      .then(async () => limits.learn((await manager.streams.info(names.taskStream)).config.metadata))
      .catch((error: unknown) => {
        // Its lanes went with the queue. After anything else it reads again soon.
        if (isApiError(error, NOT_FOUND)) limits.learn({});
      });
  };
  connection.subscribe(names.limits, { callback: read });
  server.onReconnect(read);
  const timer = setInterval(read, READ_MS).unref();
  void connection.closed().then(() => clearInterval(timer));
  // One may have been set since the queue was opened.
  read();
}
