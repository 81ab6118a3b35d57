/** What the services need from the member that they are part of. */
import type { Clock } from '@cell/base';
import type { Logger } from 'pino';
import type { CertificateTimes } from '../acme/index.ts';
import type { SessionDeps } from '../agents/agent-session.ts';
import type { SessionRegistry } from '../agents/session-registry.ts';
import type { ArtifactKeeper } from '../artifacts/index.ts';
import type { BackupKeeper } from '../backup/index.ts';
import type { ConnectionFacts, Guard, Issuer, MachineFaultOrder, PeerRequests, Recovery, Vault } from '../ports.ts';
import type { TrafficFeeds } from '../traffic/traffic-feeds.ts';
import type { LogDeps } from './allocations/find-logs.ts';
import type { ExecDeps } from './allocations/run-exec.ts';
import type { MadeSecrets, OtherQueue } from './identity/made-secrets.ts';
import type { StateDeps } from './read-state.ts';

export interface ServiceDeps extends StateDeps {
  readonly clock: Clock;
  readonly log: Logger;
  /** Lets calls in. */
  readonly guard: Guard;
  /** A new unsigned 32-bit number per call: the seed of a preview. */
  readonly random: () => number;
  readonly sessions: SessionRegistry;
  /** Where agents' reports go. */
  readonly reports: SessionDeps['reports'];
  readonly clusterName: string;
  /** Seals secrets. */
  readonly vault: Vault;
  /** Makes certificates. */
  readonly issuer: Issuer;
  /** How long certificates live, in milliseconds; those of authorities excepted. */
  readonly certificateLifetimeMs: number;
  /** Of tasks, if the settings name one. */
  readonly otherQueue?: OtherQueue | undefined;
  /** Whether this member gets certificates for public hosts, when it leads. */
  readonly ordersCertificates: boolean;
  readonly artifacts: Pick<ArtifactKeeper, 'missing' | 'put' | 'add' | 'has' | 'read' | 'keep'>;
  readonly backups: Pick<BackupKeeper, 'make' | 'schedule' | 'places' | 'shelf' | 'reopen'>;
  readonly connections: Connections;
  /** For when most members are lost for good. */
  readonly recovery: Recovery;
  /** Ends this process at once, as SIGKILL does: for drills. */
  readonly crashProcess: () => void;
  /** Has this machine fail for a while, for drills; gives why not: a sentence, or nothing. */
  readonly beginFault: (order: MachineFaultOrder) => Promise<string>;
}

/** The connections of people and agents to this member. */
export interface Connections {
  /** By `call.getPeer()`; undefined if it has gone. See `Transport.connection`. */
  connection(peer: string): ConnectionFacts | undefined;
  /** See `Listener.cut`. */
  cut(chosen: (facts: ConnectionFacts) => boolean): void;
}

/** What the handlers of calls need: all of it. */
export interface ApiDeps extends ServiceDeps, LogDeps, ExecDeps {
  readonly traffic: TrafficFeeds;
  readonly certificateTimes: CertificateTimes;
  readonly madeSecrets: MadeSecrets;
}

/** The part of `PeerRequests` that the services give. */
export type ServedPeerRequests = Pick<
  PeerRequests,
  | 'openLogs'
  | 'openExec'
  | 'usage'
  | 'readings'
  | 'backups'
  | 'artifact'
  | 'keepArtifact'
  | 'crash'
  | 'faultPassed'
  | 'transferLeadership'
  | 'recover'
  | 'keySent'
>;
