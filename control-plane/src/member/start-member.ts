import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Clock } from '@cell/base';
import { beginMachineFault, realClock } from '@cell/base/node';
import { TASK_QUEUE } from '@cell/job';
import type { ConfState, LogStore } from '@cell/raft';
import { openLogStore } from '@cell/raft/storage';
import type { Logger } from 'pino';
import { CertificateKeeper } from '../acme/index.ts';
import { MadeSecrets } from '../api/identity/made-secrets.ts';
import { registerServices, SessionRegistry, serverOptions } from '../api/index.ts';
import type { BackupKeeper, Prover } from '../backup/index.ts';
import { bringBackMembers } from '../bootstrap/bring-back-members.ts';
import type { IdentityStore } from '../bootstrap/identity-store.ts';
import { CellError } from '../cell-error.ts';
import type { MemberConfig } from '../config/member-config.ts';
import { unheardProblems } from '../config/unheard-problems.ts';
import { MemberDirectory } from '../consensus/peers/member-directory.ts';
import type { PeerIdentity } from '../consensus/peers/peer-identity.ts';
import { type RunningConsensus, startConsensus } from '../consensus/start-consensus.ts';
import { EndpointWatch } from '../http/endpoint-watch.ts';
import { addMemberMetrics, createCounters, type MemberCounters } from '../http/member-metrics.ts';
import { addMemoryMetrics } from '../http/memory-metrics.ts';
import { describeMember, type MemberStanding, unreadiness } from '../http/readiness.ts';
import { jobTargets, scrapeTargets } from '../http/service-discovery.ts';
import { addTaskMetrics } from '../http/task-metrics.ts';
import { startExecutor } from '../leader/index.ts';
import type { Consensus, Guard, Listener, PeerRequests, Recovery, RecoveryPlan, Transport } from '../ports.ts';
import { QuorumRecovery } from '../recovery/quorum-recovery.ts';
import { guardedServer } from '../rpc/add-service.ts';
import { TaskKeeper } from '../tasks/task-keeper.ts';
import { shutdownServer } from '../tls/index.ts';
import { VERSION } from '../version.ts';
import { type DataSize, watchDataSize } from './data-size.ts';
import { endRemoved, followMembers, ownAddress } from './follow-members.ts';
import { type Bootstrap, makeClusterId, openBootstrap } from './member-bootstrap.ts';
import type { MemberSecurity } from './member-security.ts';
import { ownStatusOf } from './own-status.ts';
import { serveAlerts } from './serve-alerts.ts';
import { ShutdownStack } from './shutdown-stack.ts';
import { startArtifacts } from './start-artifacts.ts';
import { startBackups } from './start-backups.ts';

/** For what was committed before this member said something of jobs for the first time. */
const CATCH_UP_MS_MAX = 5_000;

export interface MemberOptions {
  readonly log: Logger;
  /** The member can't go on, as after a failed write: its process should stop. Called once. */
  readonly onFatal: (error: Error) => void;
  readonly clock?: Clock;
  /** A whole number in [0, below). */
  readonly random?: (below: number) => number;
  /** Aborted to end a start that waits for other members; `startMember` then rejects with `CELL_E_STOPPED`. */
  readonly signal?: AbortSignal;
  /** Instead of mutual TLS: for tests and measurements. */
  readonly transport?: Transport;
  /** Instead of rights by certificates and tokens: for tests and measurements. */
  readonly guard?: Guard;
  /** People have decided to go on with this member alone: stop it, call `recoverMember`, and start it again. */
  readonly onRecovery?: ((plan: RecoveryPlan) => void) | undefined;
  /** Told as soon as it can be asked how the member is. */
  readonly onStanding?: (standing: () => MemberStanding) => void;
  /** How backups are proven; default: in this process. */
  readonly prove?: Prover;
}

/** A running member of the control plane. */
export interface Member {
  readonly clusterId: string;
  /** Ends it in order; a leader hands over first. Done within some seconds. */
  stop(): Promise<void>;
}

/** Starts a member by its configuration. Rejects with a coded error (`code` begins with CELL_E_), having ended all. */
export async function startMember(config: MemberConfig, options: MemberOptions): Promise<Member> {
  const started = new ShutdownStack();
  try {
    const { signal } = new AbortController();
    const random = (below: number) => randomInt(below);
    const deps = { clock: realClock, random, signal, ...options, config };
    return await assemble(deps, started);
  } catch (error) {
    await started.stop();
    throw error;
  }
}

type MemberDeps = MemberOptions &
  Required<Pick<MemberOptions, 'clock' | 'random' | 'signal'>> & { readonly config: MemberConfig };

/** How long a leader that stops may take to hand over. */
const HANDOVER_MS_MAX = 1000;

async function assemble(deps: MemberDeps, started: ShutdownStack): Promise<Member> {
  const { config, log } = deps;
  const counters = createCounters(deps.clock.wallMs);
  const bootstrap = await openBootstrap(deps, counters.registry, started);
  const { security } = bootstrap;
  const { clusterId, members } = await bootstrap.enter();
  bootstrap.waitFor('Reading the log');
  const store = await openStore(deps, bootstrap.identities, counters);
  const directory = new MemberDirectory(members, config.members);
  const running = await started.add(
    startRaft(deps, bootstrap, directory, store, counters).catch(async (error: unknown) => {
      await store.close();
      throw error;
    }),
  );
  started.onStop(bootstrap.closePeerServer);
  security.joined(running.consensus);
  const configured = config.members;
  started.onStop(bringBackMembers({ ...deps, consensus: running.consensus, configured }));
  followMembers({ ...deps, security, identities: bootstrap.identities, directory, running }, started);
  const formerIds = () => formerClusterIds(bootstrap.identities, running.consensus);
  const duties = startDuties(
    { ...deps, metricsReadMs: counters.readAtMs },
    security,
    running,
    directory,
    store,
    formerIds,
    started,
  );
  running.registerService(bootstrap.peerServer, duties.requests, bootstrap.reception);
  bootstrap.reception.joined(running.consensus, () => directory.members);
  await duties.listen();
  serveHttp(deps, running, directory, duties, counters, bootstrap);
  const { authority } = security;
  addTaskMetrics(counters.registry, duties.tasks, deps.clock);
  serveAlerts({ ...deps, ...running, authority, backups: duties.backups }, counters.registry);
  log.info(
    { clusterId, cluster: config.cluster, ...config.listen },
    `Member ${config.id} of cluster "${config.cluster}" is up`,
  );
  return {
    clusterId,
    async stop() {
      await handOver(running.consensus, log);
      await started.stop();
    },
  };
}

function startRaft(
  deps: MemberDeps,
  { identities, security }: Bootstrap,
  directory: MemberDirectory,
  store: LogStore,
  counters: MemberCounters,
): Promise<RunningConsensus> {
  const { config, clock, log } = deps;
  const { clusterId, incarnation } = identities.identity;
  let consensus: Consensus | undefined;
  const { peers, grpc, http } = ownAddress(config);
  const identity: PeerIdentity = {
    clusterId,
    memberId: config.id,
    incarnation,
    peerAddress: peers,
    grpcAddress: grpc,
    httpAddress: http,
    directory,
    formerClusterIds: () => formerClusterIds(identities, consensus),
  };
  const starting = startConsensus({
    identity,
    security: security.transport,
    guard: security.guard,
    store,
    heartbeatMs: config.raft.heartbeat,
    electionMs: config.raft.election,
    leaseReads: config.raft.lease_reads,
    clock,
    log,
    random: deps.random,
    onOutcome: counters.countProposal,
    onFatal: deps.onFatal,
    onRemoved: (error) => endRemoved({ ...deps, identities }, error),
  });
  return starting.then((running) => {
    consensus = running.consensus;
    return running;
  });
}

function formerClusterIds(identities: IdentityStore, consensus: Consensus | undefined): readonly string[] {
  const told = consensus?.state.recoveries.map(({ formerClusterId }) => formerClusterId) ?? [];
  return [...identities.identity.formerClusterIds, ...told];
}

function makeRecovery(deps: MemberDeps, { consensus, peers }: RunningConsensus, store: LogStore): Recovery {
  const { log, clock, onRecovery } = deps;
  const lastTerm = () => store.term(store.lastIndex());
  return new QuorumRecovery({ consensus, peers, lastTerm, clusterId: makeClusterId(), log, clock, begin: onRecovery });
}

async function openStore(
  { config, log }: MemberDeps,
  identities: IdentityStore,
  counters: MemberCounters,
): Promise<LogStore> {
  const { clusterId, origin, members, logMade } = identities.identity;
  const store = await openLogStore({
    directory: identities.logFolder,
    identity: { clusterId, nodeId: config.id },
    bootstrap: origin === 'founded' ? foundingMembers(members.map((member) => member.id)) : undefined,
    onTornTail: (tail) => log.warn({ tail }, 'The end of the log, which was never acknowledged, was cut off'),
  });
  if (!logMade) {
    // Before it can vote: from now on it must not take part without this log.
    await identities
      .update((own) => ({ ...own, logMade: true }))
      .catch(async (error: unknown) => {
        await store.close();
        throw error;
      });
  }
  const append = store.append.bind(store);
  store.append = async (batch) => {
    const startedMs = performance.now();
    await append(batch);
    if (batch.sync) counters.observeFsync((performance.now() - startedMs) / 1000);
  };
  return store;
}

function foundingMembers(voters: readonly number[]): ConfState {
  return { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
}

/** What a member does and answers on top of the replicated state. */
interface Duties {
  /** Takes calls of people and agents from now on. */
  readonly listen: () => Promise<void>;
  readonly requests: PeerRequests;
  readonly sessions: SessionRegistry;
  readonly data: DataSize;
  readonly backups: BackupKeeper;
  readonly tasks: TaskKeeper;
}

function startDuties(
  deps: MemberDeps & { readonly metricsReadMs: () => number | undefined },
  { authority, guard, transport }: MemberSecurity,
  running: RunningConsensus,
  directory: MemberDirectory,
  store: LogStore,
  formerIds: () => readonly string[],
  started: ShutdownStack,
): Duties {
  const { config, clock, log } = deps;
  const { consensus, peers } = running;
  const random = () => deps.random(2 ** 32);
  const certificateLifetimeMs = config.certificates.lifetime;
  const times = { leaseMs: config.leases.duration, marginMs: config.leases.margin, certificateLifetimeMs };
  const data = watchDataSize(config.data, clock);
  started.onStop(data.stop);
  const settings = {
    leaseMs: config.leases.duration,
    heartbeatMs: config.leases.heartbeat,
    get controlPlaneAddresses() {
      return directory.members.map((member) => member.grpc).filter((address) => address !== '');
    },
  };
  const sessions = new SessionRegistry({ consensus, peers, clock, log, settings });
  const executor = startExecutor({ consensus, peers, clock, log, random, settings: times, sessions });
  started.onStop(() => executor.stop());
  const { directory: authorityUrl, contact, trust_file: trustFile } = config.acme;
  if (authorityUrl !== undefined) {
    const trust = trustFile === undefined ? undefined : readFileSync(trustFile, 'utf8');
    const ordering = { directory: authorityUrl, contact, trust };
    const keeper = new CertificateKeeper({ consensus, vault: authority, clock, log, settings: ordering });
    started.onStop(() => keeper.stop());
  }
  const madeSecrets = new MadeSecrets({ consensus, issuer: authority, clock });
  const { url, credentials_file: credentialsFile } = config.tasks;
  const otherQueue = url === undefined ? undefined : { url, credentialsFile };
  const ownQueue = () => consensus.state.jobs.get(TASK_QUEUE.job);
  const tasks = new TaskKeeper({
    consensus,
    clock,
    log,
    hasQueues: () => url !== undefined || ownQueue()?.stopped === false,
    address: () => otherQueue ?? madeSecrets.taskLogin(`member/${config.id}`, certificateLifetimeMs),
    servers: () => (url === undefined ? (ownQueue()?.spec.count ?? 0) : 0),
  });
  started.onStop(() => tasks.stop());
  const backups = startBackups({ ...deps, consensus, authority, formerClusterIds: formerIds }, started);
  const artifacts = startArtifacts({ ...deps, consensus, peers }, started);
  const operators = guardedServer(serverOptions, guard);
  let listener: Listener | undefined;
  started.onStop(() => {
    listener?.close();
    return shutdownServer(operators);
  });
  started.onStop(() => sessions.close(new CellError('CELL_E_PEER_UNREACHABLE', 'Member is stopping; go to another')));
  const ownStatus = () => ({
    ...ownStatusOf({ consensus, store, data, clock, agentSessions: sessions.size }),
    metricsReadMs: deps.metricsReadMs(),
    unreached: peers.members.flatMap(({ id }) => (id === config.id || running.connected(id) ? [] : [id])),
  });
  const served = registerServices(operators, {
    consensus,
    peers,
    ownStatus,
    clock,
    log,
    random,
    sessions,
    reports: executor.reports,
    guard,
    vault: authority,
    issuer: authority,
    certificateLifetimeMs,
    otherQueue,
    ordersCertificates: authorityUrl !== undefined,
    backups,
    artifacts,
    connections: { connection: (peer) => transport.connection(peer), cut: (chosen) => listener?.cut(chosen) },
    clusterName: config.cluster,
    recovery: makeRecovery(deps, running, store),
    crashProcess: () => process.kill(process.pid, 'SIGKILL'),
    beginFault: beginMachineFault,
  });
  started.onStop(() => served.stop());
  const { livenessReported, nodeClaimed } = executor;
  const requests = { ...served, ownStatus, livenessReported, nodeClaimed };
  const listen = async () => {
    listener = await transport.listen(operators, config.listen.grpc, 'listen.grpc');
  };
  return { listen, requests, sessions, data, backups, tasks };
}

function serveHttp(
  { config, clock }: MemberDeps,
  running: RunningConsensus,
  directory: MemberDirectory,
  { sessions, data }: Duties,
  { registry }: MemberCounters,
  bootstrap: Bootstrap,
): void {
  const { consensus, connected, bufferedBytes, pendingChanges, peerProblems } = running;
  const others = () => directory.members.filter((member) => member.id !== config.id);
  addMemberMetrics(registry, {
    version: VERSION,
    cluster: config.cluster,
    memberId: config.id,
    state: consensus.state,
    status: () => consensus.status(),
    leading: () => consensus.leadership.leading,
    agentSessions: () => sessions.size,
    dataBytes: data.bytes,
    diskFreeBytes: data.freeBytes,
    peers: () => others().map(({ id }) => ({ id, connected: connected(id) })),
  });
  addMemoryMetrics(registry, {
    memory: () => consensus.status().memory,
    pendingChanges,
    peers: () => others().map(({ id }) => ({ id, bufferedBytes: bufferedBytes(id) })),
  });
  const endpoints = new EndpointWatch({ consensus, clock });
  bootstrap.serve({
    unreadiness: () => {
      const problems = [...unheardProblems(config), ...peerProblems()];
      return unreadiness(consensus.leadership, consensus.status(), consensus.state, problems);
    },
    targets: (job) =>
      job === undefined
        ? scrapeTargets(config.cluster, directory.members, consensus.state)
        : jobTargets(config.cluster, consensus.state, job),
    catchUp: () => consensus.readBarrier(CATCH_UP_MS_MAX),
    endpoints: (job, after, gone) => endpoints.read(job, after, gone),
    description: () => describeMember(consensus.leadership, consensus.memberId, sessions.size),
  });
}

/** Spares the others the wait for an election. If it fails, they elect as after a crash. */
async function handOver(consensus: Consensus, log: Logger): Promise<void> {
  if (!consensus.leadership.leading) return;
  const others = consensus
    .status()
    .members.filter((member) => member.id !== consensus.memberId && !member.learner && member.recentlyActive);
  const [best] = others.sort((left, right) => right.match - left.match);
  if (best === undefined) return;
  try {
    await consensus.transferLeadership(best.id, HANDOVER_MS_MAX);
    log.info({ to: best.id }, `Handed leadership to member ${best.id}`);
  } catch (error) {
    log.info({ err: error }, 'Leadership was not handed over; the others will elect');
  }
}
