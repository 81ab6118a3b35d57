/** Every command, in the order in which help and reference list them. */
import type { CommandSpec } from '../command-line/command-spec.ts';
import { allocationExec } from './allocation/exec.ts';
import { allocationKill } from './allocation/kill.ts';
import { allocationList } from './allocation/list.ts';
import { allocationLogs } from './allocation/logs.ts';
import { allocationShow } from './allocation/show.ts';
import { artifactList } from './artifact/list.ts';
import { artifactPush } from './artifact/push.ts';
import { artifactRemove } from './artifact/remove.ts';
import { artifactSign } from './artifact/sign.ts';
import { artifactVerify } from './artifact/verify.ts';
import { auditList } from './audit/list.ts';
import { auditVerify } from './audit/verify.ts';
import { backupCreate } from './backup/create.ts';
import { backupDelete } from './backup/delete.ts';
import { backupInit } from './backup/init.ts';
import { backupList } from './backup/list.ts';
import { backupSchedule } from './backup/schedule.ts';
import { backupShow } from './backup/show.ts';
import { backupVerify } from './backup/verify.ts';
import { caRetire } from './ca/retire.ts';
import { caRotate } from './ca/rotate.ts';
import { caStatus } from './ca/status.ts';
import { completeCommand } from './completion/complete.ts';
import { completion } from './completion/completion.ts';
import { contextList } from './context/list.ts';
import { contextUse } from './context/use.ts';
import { controlPlaneAdd } from './control-plane/add.ts';
import { controlPlaneFinalize } from './control-plane/finalize.ts';
import { controlPlaneMove } from './control-plane/move.ts';
import { controlPlanePromote } from './control-plane/promote.ts';
import { controlPlaneRecover } from './control-plane/recover.ts';
import { controlPlaneRemove } from './control-plane/remove.ts';
import { controlPlaneSettle } from './control-plane/settle.ts';
import { controlPlaneStatus } from './control-plane/status.ts';
import { controlPlaneTransfer } from './control-plane/transfer.ts';
import { dev } from './dev/dev.ts';
import { shadowRestore } from './dev/shadow-restore.ts';
import { doctor } from './doctor/doctor.ts';
import { drillList } from './drill/list.ts';
import { drillRun } from './drill/run.ts';
import { drillSchedule } from './drill/schedule.ts';
import { drillShow } from './drill/show.ts';
import { events } from './events/events.ts';
import { failoverTest } from './failover/test.ts';
import { fleetStatus } from './fleet/status.ts';
import { gpuList } from './gpu/list.ts';
import { helpCommand } from './help.ts';
import { jobDiff } from './job/diff.ts';
import { jobDispatch } from './job/dispatch.ts';
import { jobHistory } from './job/history.ts';
import { jobList } from './job/list.ts';
import { jobLogs } from './job/logs.ts';
import { jobPause } from './job/pause.ts';
import { jobPlan } from './job/plan.ts';
import { jobPromote } from './job/promote.ts';
import { jobRemove } from './job/remove.ts';
import { jobRestart } from './job/restart.ts';
import { jobResume } from './job/resume.ts';
import { jobRevert } from './job/revert.ts';
import { jobRun } from './job/run.ts';
import { jobScale } from './job/scale.ts';
import { jobShow } from './job/show.ts';
import { jobStop } from './job/stop.ts';
import { jobValidate } from './job/validate.ts';
import { llmChat } from './llm/chat.ts';
import { llmList } from './llm/list.ts';
import { llmServe } from './llm/serve.ts';
import { login } from './login/login.ts';
import { logout } from './login/logout.ts';
import { whoami } from './login/whoami.ts';
import { modelList } from './model/list.ts';
import { modelPull } from './model/pull.ts';
import { modelRemove } from './model/remove.ts';
import { nodeDrain } from './node/drain.ts';
import { nodeEligibility } from './node/eligibility.ts';
import { nodeList } from './node/list.ts';
import { nodeRemove } from './node/remove.ts';
import { nodeRevoke } from './node/revoke.ts';
import { nodeShow } from './node/show.ts';
import { nodeUndrain } from './node/undrain.ts';
import { referenceCommand } from './reference.ts';
import { runCancel } from './run/cancel.ts';
import { runList } from './run/list.ts';
import { runRetry } from './run/retry.ts';
import { runShow } from './run/show.ts';
import { secretList } from './secret/list.ts';
import { secretRemove } from './secret/remove.ts';
import { secretRotateKey } from './secret/rotate-key.ts';
import { secretSet } from './secret/set.ts';
import { taskBench } from './task/bench.ts';
import { taskCancel } from './task/cancel.ts';
import { taskFailed } from './task/failed.ts';
import { taskKeep } from './task/keep.ts';
import { taskLimit } from './task/limit.ts';
import { taskList } from './task/list.ts';
import { taskMap } from './task/map.ts';
import { taskPurge } from './task/purge.ts';
import { taskQueueLogin } from './task/queue/login.ts';
import { taskQueueStart } from './task/queue/start.ts';
import { taskQueueStatus } from './task/queue/status.ts';
import { taskRemove } from './task/remove.ts';
import { taskRetry } from './task/retry.ts';
import { taskShow } from './task/show.ts';
import { taskSubmit } from './task/submit.ts';
import { taskTop } from './task/top.ts';
import { taskWhy } from './task/why.ts';
import { taskWork } from './task/work.ts';
import { tokenCreate } from './token/create.ts';
import { tokenList } from './token/list.ts';
import { tokenRevoke } from './token/revoke.ts';
import { top } from './top/top.ts';
import { version } from './version.ts';
import { volumeCopy } from './volume/copy.ts';
import { volumeList } from './volume/list.ts';
import { volumeRemove } from './volume/remove.ts';
import { volumeShow } from './volume/show.ts';

export const allCommands: readonly CommandSpec[] = [
  fleetStatus,
  top,
  doctor,
  nodeList,
  nodeShow,
  gpuList,
  nodeDrain,
  nodeUndrain,
  nodeEligibility,
  nodeRevoke,
  nodeRemove,
  jobValidate,
  jobPlan,
  jobRun,
  jobList,
  jobShow,
  jobLogs,
  jobHistory,
  jobDiff,
  jobRevert,
  jobScale,
  jobRestart,
  jobPause,
  jobResume,
  jobPromote,
  jobDispatch,
  jobStop,
  jobRemove,
  llmList,
  llmChat,
  llmServe,
  modelList,
  modelPull,
  modelRemove,
  runList,
  runShow,
  runCancel,
  runRetry,
  allocationList,
  allocationShow,
  allocationLogs,
  allocationExec,
  allocationKill,
  controlPlaneStatus,
  controlPlaneAdd,
  controlPlaneMove,
  controlPlanePromote,
  controlPlaneRemove,
  controlPlaneTransfer,
  controlPlaneRecover,
  controlPlaneSettle,
  controlPlaneFinalize,
  backupCreate,
  backupList,
  backupShow,
  backupVerify,
  backupDelete,
  backupSchedule,
  backupInit,
  failoverTest,
  drillRun,
  drillList,
  drillShow,
  drillSchedule,
  events,
  login,
  logout,
  whoami,
  contextList,
  contextUse,
  tokenCreate,
  tokenList,
  tokenRevoke,
  artifactList,
  artifactPush,
  artifactRemove,
  artifactSign,
  artifactVerify,
  taskMap,
  taskSubmit,
  taskWork,
  taskList,
  taskTop,
  taskShow,
  taskWhy,
  taskFailed,
  taskRetry,
  taskCancel,
  taskPurge,
  taskLimit,
  taskKeep,
  taskRemove,
  taskQueueStart,
  taskQueueStatus,
  taskQueueLogin,
  taskBench,
  volumeList,
  volumeShow,
  volumeCopy,
  volumeRemove,
  secretSet,
  secretList,
  secretRemove,
  secretRotateKey,
  caStatus,
  caRotate,
  caRetire,
  auditList,
  auditVerify,
  dev,
  completion,
  version,
  shadowRestore,
  // These know all commands, themselves too.
  helpCommand(() => allCommands),
  completeCommand(() => allCommands),
  referenceCommand(() => allCommands),
];
