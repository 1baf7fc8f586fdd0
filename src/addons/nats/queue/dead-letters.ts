import type { MsgHdrs } from '@nats-io/transport-node';
import { headers } from '#nats-client';
import { warn } from '#platform';
import { describeThrown } from '../../../base/errors/describe-thrown.js';
import type { Lease } from '../lease.js';
import type { QueueDeadLetter } from './types.js';

const FAILURE_HEADER = 'Rearguard-Failure';
export const SUBJECT_HEADER = 'Rearguard-Subject';
const MAX_MESSAGE_LENGTH = 1_000;
const WARNINGS_PER_MINUTE = 3;

export type LetterError = QueueDeadLetter<unknown>['error'];

export const CONSUMER_LOST: LetterError = {
  name: 'ConsumerLostError',
  message: 'its consumers were lost repeatedly, even when it ran alone',
};

export const toLetterError = (thrown: unknown): LetterError =>
  thrown instanceof Error
    ? { name: String(thrown.name), message: String(thrown.message) }
    : { name: 'Error', message: describeThrown(thrown) };

/** Copies the headers that the publisher set, without instructions to the server. */
export function userHeaders(from: MsgHdrs | undefined): MsgHdrs {
  const copy = headers();
  for (const [name, values] of from ?? [])
    if (!/^nats-/i.test(name) && name !== FAILURE_HEADER && name !== SUBJECT_HEADER)
      for (const value of values) copy.append(name, value);
  return copy;
}

export function deadLetterHeaders(lease: Lease, { name, message }: LetterError): MsgHdrs {
  const result = userHeaders(lease.headers);
  const error = { name, message: message.slice(0, MAX_MESSAGE_LENGTH) };
  result.set(FAILURE_HEADER, JSON.stringify({ error, deliveries: lease.deliveries }));
  result.set(SUBJECT_HEADER, lease.subject);
  return result;
}

export function parseFailure(from: MsgHdrs | undefined): Pick<QueueDeadLetter<unknown>, 'error' | 'deliveries'> {
  try {
    const { error, deliveries } = JSON.parse(from?.get(FAILURE_HEADER) ?? '');
    return { error: { name: String(error.name), message: String(error.message) }, deliveries: Number(deliveries) };
  } catch {
    return { error: { name: 'Error', message: 'the message was too large to store its error' }, deliveries: 0 };
  }
}

/** Returns a rate-limited function that warns of a dead letter that no handler sees. */
export function deadLetterWarner(queue: string): (lease: Lease, error: LetterError) => void {
  let minuteEndsAt = 0;
  let count = 0;
  return ({ sequence }, { name, message }) => {
    if (performance.now() >= minuteEndsAt) {
      minuteEndsAt = performance.now() + 60_000;
      count = 0;
    }
    if (++count > WARNINGS_PER_MINUTE) return;
    const more = count === WARNINGS_PER_MINUTE ? '. No more are reported for a minute: see queue.deadLetters()' : '';
    warn(`message ${sequence} of the queue ${queue} is a dead letter: ${name}: ${message}${more}`);
  };
}
