import type { Message } from '@cell/raft';

export function message(fields: Partial<Message>): Message {
  return {
    type: 'heartbeat',
    to: 2,
    from: 1,
    term: 1,
    logTerm: 0,
    index: 0,
    entries: [],
    commit: 0,
    vote: 0,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: new Uint8Array(),
    responses: [],
    ...fields,
  };
}

export function entry(index: number, bytes: number) {
  return { term: 1, index, type: 'normal', data: new Uint8Array(bytes) } as const;
}
