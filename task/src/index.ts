/** Streams of small tasks for a pool of workers. */
export { askWorkers, type TaskAtWork, tasksAtWork, type WorkerState } from './admin/ask-workers.ts';
export { CANCELLED, cancelCall, purgeQueue } from './admin/cancel-call.ts';
export { type FailedTask, failedTasks, retryFailed } from './admin/failed-tasks.ts';
export { leadQueue } from './admin/lead-queue.ts';
export { doneBetween, type QueueFigures, queueFigures } from './admin/queue-figures.ts';
export { keepResults, keptResults, setLimit } from './admin/queue-settings.ts';
export { listQueues, type QueueStatus, queueNamesAt, queueStatus } from './admin/queue-status.ts';
export { removeQueue } from './admin/remove-queue.ts';
export { type ServersStatus, serversStatus } from './admin/server-status.ts';
export { spreadQueues } from './admin/spread-queues.ts';
export { type CallState, callState, type TaskState, taskState } from './admin/task-state.ts';
export { benchTask, type Measured, measureTasks } from './bench/measure-tasks.ts';
export { type Outcome, outcomesOf, type Progress } from './calls/outcome.ts';
export {
  type CallOptions,
  type SubmitOptions,
  type SubmittedTask,
  TaskClient,
  type TaskResult,
} from './calls/task-client.ts';
export {
  type AnyTask,
  defineTask,
  type Inputs,
  type StandardSchema,
  type TaskContext,
  type TaskDefinition,
  type TaskOptions,
} from './define-task.ts';
export { callHttp } from './programs/call-http.ts';
export { programsEnded, runProgram } from './programs/run-program.ts';
export { connectQueue, type QueueConnection } from './queue/connect-queue.ts';
export { PRIORITIES, type Priority } from './queue/lanes.ts';
export { VALUE_BYTES_MAX } from './queue/large-values.ts';
export { DEFAULT_NAMESPACE } from './queue/limits.ts';
export { openQueue, type Queue } from './queue/open-queue.ts';
export { addressFromLogin, type QueueAddress, queueAddressFrom } from './queue/queue-address.ts';
export { storedResults } from './queue/stored-results.ts';
export { textOrBytes } from './queue/values.ts';
export { type QueueServer, type QueueServerOptions, startQueueServer } from './server/start-queue-server.ts';
export { TaskError, TaskFailedError } from './task-error.ts';
export { runWorker, type WorkerOptions } from './worker/run-worker.ts';
