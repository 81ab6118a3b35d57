import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import { subjectUri } from '@cell/identity';
import { IdentityService } from '@cell/proto';
import type { Server } from '@grpc/grpc-js';
import { readKey } from '../../agents/join-node.ts';
import { CellError } from '../../cell-error.ts';
import type { TokenRow } from '../../model/identity.ts';
import type { Caller } from '../../ports.ts';
import { addService } from '../../rpc/add-service.ts';
import type { CallServer } from '../../rpc/serve.ts';
import type { FleetState } from '../../state/fleet-state.ts';
import { readState, submitCommand } from '../read-state.ts';
import type { ApiDeps } from '../service-deps.ts';
import { authoritiesToProto, findAuthority, rotateAuthority } from './authorities.ts';
import { createToken } from './create-token.ts';
import { listAudit } from './list-audit.ts';
import { KeyRotation } from './rotate-key.ts';
import { tokenToProto } from './token-messages.ts';

const { method } = IdentityService;

/** Tokens, certificates and the audit log. */
export function registerIdentityService(server: Server, calls: CallServer, deps: ApiDeps): void {
  const { clock } = deps;
  const rotation = new KeyRotation(deps);
  addService(server, deps.guard, IdentityService, {
    getCaller: calls.unary(method.getCaller, (_request, { caller }) => describeCaller(deps, caller)),
    createToken: calls.unary(method.createToken, (request, context) => createToken(deps, request, context)),
    listTokens: calls.unary(method.listTokens, async (_request, { timeoutMs }) => {
      const { tokens } = await readState(deps, false, timeoutMs);
      const sorted = [...tokens.values()].sort((a, b) => a.createdAtMs - b.createdAtMs || (a.id < b.id ? -1 : 1));
      return { tokens: sorted.map(tokenToProto) };
    }),
    revokeToken: calls.unary(method.revokeToken, async (request, context) => {
      const row = findToken(await readState(deps, false, context.timeoutMs), request.token);
      const audit = context.note(`token/${row.name} (${row.id})`);
      await submitCommand(deps, { kind: 'revoke-token', timeMs: clock.wallMs(), id: row.id, audit }, context.timeoutMs);
      return { token: tokenToProto(row) };
    }),
    issueCertificate: calls.unary(method.issueCertificate, ({ publicKey, proof }, { caller }) => {
      return issueToPerson(deps, caller, publicKey, proof);
    }),
    getTaskLogin: calls.unary(method.getTaskLogin, (_request, { caller }) => letIntoQueue(deps, caller)),
    getAuthorities: calls.unary(method.getAuthorities, async (_request, { timeoutMs }) => {
      const state = await readState(deps, false, timeoutMs);
      return { authorities: authoritiesToProto(state, deps), keyId: deps.vault.keyId };
    }),
    rotateAuthority: calls.unary(method.rotateAuthority, (_request, context) => rotateAuthority(deps, context)),
    retireAuthority: calls.unary(method.retireAuthority, async (request, context) => {
      const { id } = findAuthority(await readState(deps, false, context.timeoutMs), request.authority);
      const audit = context.note(`authority/${id}`);
      await submitCommand(deps, { kind: 'retire-authority', timeMs: clock.wallMs(), id, audit }, context.timeoutMs);
      return {};
    }),
    rotateKey: calls.unary(method.rotateKey, (_request, context) => rotation.run(context)),
    listAudit: calls.streaming(method.listAudit, async function* (request, { timeoutMs }) {
      yield* listAudit(await readState(deps, false, timeoutMs), request);
    }),
  });
}

function describeCaller(deps: ApiDeps, caller: Caller) {
  const person = caller.kind === 'person' ? caller : undefined;
  const token = person === undefined ? undefined : deps.consensus.state.tokens.get(person.tokenId);
  const endsMs = person?.certificateExpiresAtMs;
  return {
    ...(token === undefined ? {} : { token: tokenToProto(token) }),
    cluster: deps.clusterName,
    trust: [...deps.issuer.trust],
    controlPlaneAddresses: deps.peers.members.map(({ grpc }) => grpc).filter((address) => address !== ''),
    ...(endsMs === undefined ? {} : { certificateExpiresAt: timestampFromMs(endsMs) }),
  };
}

/** Its servers do not know of tokens: it goes on for as long as a certificate, whatever becomes of the token. */
function letIntoQueue({ consensus, clock, madeSecrets, certificateLifetimeMs }: ApiDeps, caller: Caller) {
  const token = caller.kind === 'person' ? consensus.state.tokens.get(caller.tokenId) : undefined;
  const login = madeSecrets.taskLogin(`token/${token?.name ?? 'unknown'}`, certificateLifetimeMs, token?.namespace);
  return { login, expiresAt: timestampFromMs(clock.wallMs() + certificateLifetimeMs) };
}

/** It ends with the token, also if that is revoked: the guard looks the token up in each call. */
async function issueToPerson(deps: ApiDeps, caller: Caller, publicKey: Uint8Array, proof: Uint8Array) {
  const { clock, consensus, issuer, certificateLifetimeMs } = deps;
  const token = caller.kind === 'person' ? consensus.state.tokens.get(caller.tokenId) : undefined;
  if (token === undefined) {
    throw new CellError('CELL_E_FORBIDDEN', 'A certificate is issued only to who has a token of a person or program');
  }
  const subject = { kind: 'token', id: token.id } as const;
  const key = readKey(publicKey, subjectUri(subject), proof);
  const leftMs = token.expiresAtMs === undefined ? certificateLifetimeMs : token.expiresAtMs - clock.wallMs();
  const issued = await issuer.issue(subject, key.publicKey, Math.min(certificateLifetimeMs, leftMs));
  return { chain: issued.chain, trust: [...issuer.trust], expiresAt: timestampFromMs(issued.expiresAtMs) };
}

/** A token by its id or its name. */
function findToken(state: FleetState, text: string): TokenRow {
  if (text === '') throw new CellError('CELL_E_INVALID', 'The token is missing: give its name or its id');
  const found = state.tokens.get(text) ?? [...state.tokens.values()].find(({ name }) => name === text);
  if (found !== undefined) return found;
  const message = `There is no token "${text.slice(0, 80)}"; "cellctl token list" shows all tokens`;
  throw new CellError('CELL_E_NOT_FOUND', message);
}
