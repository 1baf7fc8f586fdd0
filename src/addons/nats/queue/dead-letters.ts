// How a queue describes a task that has failed for good: in the headers of its dead letter, and in a warning.

import { Buffer } from 'node:buffer';
import { inspect } from 'node:util';
import { headers, type MsgHdrs } from '@nats-io/transport-node';
import { warn } from '#platform';
import { describeThrown, escapeControls, escapeLine, reasonOf } from '../../../utils/describe.js';
import { tryOr } from '../../../utils/try-or.js';
import type { FetchedMessage } from '../fetch-loop.js';
import type { DeadLetterError, QueueDeadLetter } from './options.js';

export const FAILURE_HEADER = 'Rearguard-Failure';
export const SUBJECT_HEADER = 'Rearguard-Subject';
/** With the other headers, this fits into the 4 KiB that the largest task leaves. */
const MAX_ERROR_BYTES = 3_500;
const MAX_MESSAGE_LENGTH = 1_000;
const MAX_ERRORS = 8;
const WARNINGS_PER_MINUTE = 3;

export const CONSUMER_LOST: DeadLetterError = {
  name: 'ConsumerLostError',
  message: 'the processes that took this task were lost repeatedly, even when it ran alone',
};

/**
 * Converts a thrown value to plain data that fits into the header of a dead letter. Each pass lowers the limit on the
 * length of every text until the JSON fits, so that one long message does not displace the root cause.
 */
export function toLetterError(thrown: unknown): DeadLetterError {
  for (let length = MAX_MESSAGE_LENGTH; ; length *= 0.8) {
    const reduced = tryOr(() => reduceError(thrown, length, new Set()));
    // `reduced` is missing if `undefined` was thrown, or if reading the value throws, as a getter or a proxy may.
    const error = reduced ?? { name: 'Error', message: describeThrown(thrown).slice(0, length) };
    // Shortening a text may leave half a surrogate pair, and the JSON tool jq rejects that. `toWellFormed` turns such
    // a half into the replacement character.
    const json = JSON.stringify(error, (_, part) => (typeof part === 'string' ? part.toWellFormed() : part));
    if (Buffer.byteLength(json) > MAX_ERROR_BYTES) continue;
    // At its default depth, `console.log` would hide the causes.
    const print = (_: number, options: object): string => inspect(JSON.parse(json), { ...options, depth: null });
    return Object.defineProperty(JSON.parse(json), inspect.custom, { value: print });
  }
}

/**
 * Copies an error and those linked to it as plain data, with texts of up to `length` characters (stacks: twice that).
 */
function reduceError(thrown: unknown, length: number, seen: Set<unknown>): object | undefined {
  // The recursion ends at a missing cause, at a cycle or repetition, and at the limit on the number of errors.
  if (thrown === undefined || seen.has(thrown) || seen.size === MAX_ERRORS) return undefined;
  seen.add(thrown);
  const { name, message, code, stack, cause, errors } = Object(thrown);
  // A solver may throw any value. One that does not look like an error is described in the message.
  const isError = typeof name === 'string' && typeof message === 'string';
  // A stack begins with the error's message. Shorten that part, so that a long message leaves room for the frames.
  const shortStack = (): string =>
    escapeControls(stack).replace(escapeControls(message), (all) => all.slice(0, length / 4));
  const numericCode = Number.isFinite(code) ? code : undefined;
  return {
    name: isError ? name.slice(0, length) : 'Error',
    message: (isError ? reasonOf(thrown as Error) : describeThrown(thrown)).slice(0, length),
    code: typeof code === 'string' ? code.slice(0, length) : numericCode,
    stack: isError && typeof stack === 'string' ? shortStack().slice(0, 2 * length) : undefined,
    cause: reduceError(cause, length, seen),
    errors: Array.isArray(errors) ? errors.flatMap((each) => reduceError(each, length, seen) ?? []) : undefined,
  };
}

/** Returns a rate-limited function that warns of a dead letter that no handler sees. */
export function deadLetterWarner(queue: string): (fetched: FetchedMessage, error: DeadLetterError) => void {
  let minuteEndsAt = 0;
  let count = 0;
  return ({ sequence }, { name, message }) => {
    if (performance.now() >= minuteEndsAt) {
      minuteEndsAt = performance.now() + 60_000;
      count = 0;
    }
    if (++count > WARNINGS_PER_MINUTE) return;
    const more = count === WARNINGS_PER_MINUTE ? 'Further failures are not reported for up to a minute. ' : '';
    const text =
      `Task ${sequence} of the queue ${queue} has failed, and will not be retried automatically. To inspect or retry ` +
      `it, use queue.deadLetters(). ${more}The error: ${escapeLine(`${name}: ${message}`)}`;
    warn('REARGUARD_DEAD_LETTER', text);
  };
}

/** Copies the headers that the publisher set, without instructions to the server or the headers of a dead letter. */
export function userHeaders(from: MsgHdrs | undefined): MsgHdrs {
  const copy = headers();
  for (const [name, values] of from ?? []) {
    if (!/^nats-/i.test(name) && name !== FAILURE_HEADER && name !== SUBJECT_HEADER) {
      for (const value of values) copy.append(name, value);
    }
  }
  return copy;
}

/** Reads the header that `addDeadLetter` writes. It is missing if the task left no room for it. */
export function parseFailure(
  from: MsgHdrs | undefined,
): Pick<QueueDeadLetter<unknown>, 'error' | 'deliveries' | 'machine'> {
  try {
    const { error, deliveries, machine } = JSON.parse(from?.get(FAILURE_HEADER) ?? '');
    return { machine: machine?.toString(), error: toLetterError(error), deliveries: Number(deliveries) };
  } catch {
    // A missing header ends here too, because `''` is not valid JSON. A count of 0 means that it is unknown.
    return { error: { name: 'Error', message: 'the message was too large to store its error' }, deliveries: 0 };
  }
}
