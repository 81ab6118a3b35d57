import { X509Certificate } from 'node:crypto';
import { FakeClock } from '@cell/base/testing';
import { subjectOf } from '@cell/identity';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { DAY_MS, type MemberMachine, makeMachine } from '../../authority/testing/member-machine.ts';
import { addJob, addNode, place } from '../../leader/testing/example-fleet.ts';
import { MemoryConsensus } from '../../leader/testing/memory-consensus.ts';
import { MadeSecrets } from './made-secrets.ts';

let clock: FakeClock;
let machine: MemberMachine;
let consensus: MemoryConsensus;
let secrets: MadeSecrets;

beforeEach(async () => {
  clock = new FakeClock();
  machine = makeMachine(clock);
  await machine.init();
  consensus = new MemoryConsensus();
  secrets = new MadeSecrets({ consensus, issuer: await machine.open(), clock });
});
afterEach(() => machine.remove());

const spec = { name: 'web', namespace: 'default' };

/** Of an instance on a node with this address. */
function certificateAt(address: string): string {
  const node = `n-${address.length}`;
  addNode(consensus, node, { address });
  if (!consensus.state.jobs.has('web')) addJob(consensus, 'web', 9);
  const row = consensus.state.allocations.get(place(consensus, 'web', 0, node))!;
  return Buffer.from(secrets.valueFor('cell:certificate', row, spec)).toString();
}

test.each([
  ['10.0.0.1', 'IP Address:10.0.0.1'],
  ['fd00::1:0:2', 'IP Address:FD00:0:0:0:0:1:0:2'],
  ['::ffff:10.1.2.3', 'IP Address:0:0:0:0:0:FFFF:A01:203'],
  ['web-1.example', 'DNS:web-1.example'],
])('an instance at %s gets a certificate for its job and that address, and is nobody to members', (address, name) => {
  const text = certificateAt(address);
  const certificate = new X509Certificate(text);
  expect(certificate.subjectAltName).toBe(`URI:cell:job:web, DNS:web.cell.internal, ${name}`);
  expect(subjectOf(certificate.subjectAltName)).toBeUndefined();
  expect(
    certificate.verify(
      new X509Certificate(secrets.valueFor('cell:authority', consensus.state.allocations.values().next().value!, spec))
        .publicKey,
    ),
  ).toBe(true);
  expect(text).toMatch(/-----BEGIN PRIVATE KEY-----[^-]+-----END PRIVATE KEY-----\n$/);
});

test('an instance has the same certificate until half of its life', async () => {
  const text = certificateAt('10.0.0.1');
  const [row] = consensus.state.allocations.values();
  const again = () => Buffer.from(secrets.valueFor('cell:certificate', row!, spec)).toString();
  expect(again()).toBe(text);
  await clock.advance(15 * DAY_MS);
  expect(again()).not.toBe(text);
  expect(new X509Certificate(again()).validToDate.getTime()).toBe(clock.wallMs() + 30 * DAY_MS);
});

test("a job is told of a queue that is not the fleet's own, but never how members log in there", async () => {
  certificateAt('10.0.0.1');
  const [row] = consensus.state.allocations.values();
  const issuer = await machine.open();
  const login = (url: string, credentialsFile?: string) =>
    new MadeSecrets({ consensus, issuer, clock, otherQueue: { url, credentialsFile } }).valueFor(
      'cell:tasks',
      row!,
      spec,
    );
  expect(String(login('nats://queue:4222'))).toBe('nats://queue:4222\nnamespace: default\n');
  expect(() => login('nats://me:secret@queue:4222')).toThrow('wants credentials');
  expect(() => login('nats://queue:4222', '/etc/cell/nats.creds')).toThrow('wants credentials');
});

test('who is let into a queue that is not there is told how to start one', () => {
  expect(() => secrets.taskLogin('token/ci', DAY_MS)).toThrow(/no queue of tasks.*"cellctl task queue start"/);
});

test('who is let into a queue that is stopped is told that its tasks are still there', async () => {
  addJob(consensus, 'task-queue', 3);
  await consensus.submit({ kind: 'stop-job', timeMs: 1, name: 'task-queue' }, 0);
  expect(() => secrets.taskLogin('token/ci', DAY_MS)).toThrow(/is stopped.*goes on with the tasks that it has/);
});
