import type { ApiError, JetStreamApiError } from '@nats-io/jetstream';
import type { StreamFault } from '../../../base/contract/broker.js';
import { describeThrown } from '../../../base/errors/describe-thrown.js';

export const NO_ANSWER: StreamFault = { kind: 'unavailable', message: 'the server does not answer' };
export const NO_RESPONDERS: StreamFault = {
  kind: 'unavailable',
  message: 'the stream is missing, or the server is not ready',
};
export const NO_JETSTREAM: StreamFault = {
  kind: 'refused',
  message: 'the server has come back without JetStream: start it with --jetstream',
};

const KINDS: Readonly<Record<number, StreamFault['kind']>> = {
  10002: 'full', // The account has used up its resources.
  10023: 'full', // The server has.
  10047: 'full', // There is not enough storage to reserve.
  10122: 'full', // The account allows only smaller streams.
  10058: 'conflict', // The name is in use.
  10059: 'missing',
  10071: 'conflict', // The last sequence is another one.
  10164: 'unavailable', // Another append is under way, and may yet fail.
  10005: 'unavailable', // Too few servers are up.
  10074: 'refused', // Replicas need a cluster.
};
const NOT_ENABLED = [10039, 10076];
/** These share their codes with passing faults, such as that of a server that shuts down. */
const NO_ROOM = /maximum bytes|insufficient storage|no space left|message to+ large/i;
const NO_FILES = /msg block.*no such file/i;

/** @param hasSucceeded - whether JetStream has worked before. A server that shuts down says that it is not enabled. */
export function faultOf(
  { code, err_code: reason, description: message }: ApiError,
  hasSucceeded: boolean,
): StreamFault {
  if (NO_ROOM.test(message)) return { kind: 'full', message };
  if (NO_FILES.test(message)) return { kind: 'damaged', message };
  if (NOT_ENABLED.includes(reason) && !hasSucceeded) return { kind: 'refused', message };
  return { kind: KINDS[reason] ?? (code === 429 || code >= 500 ? 'unavailable' : 'refused'), message };
}

/** The client passes on the faults of its requests, and wraps some errors of the server twice. */
export function faultOfThrown(thrown: unknown, hasSucceeded: boolean): StreamFault {
  const error = thrown as Partial<StreamFault & JetStreamApiError>;
  if (error.kind) return thrown as StreamFault;
  const reported = ((error.cause ?? error) as Partial<JetStreamApiError>).apiError?.();
  return reported ? faultOf(reported, hasSucceeded) : { kind: 'refused', message: describeThrown(thrown) };
}
