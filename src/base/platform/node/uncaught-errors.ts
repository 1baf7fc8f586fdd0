// What a worker thread or process does with an error that nothing has caught.

import { isMainThread } from 'node:worker_threads';
import { isCancellation } from '../../../utils/cancellations.js';
import { isObject } from '../../../utils/is-object.js';
import { tryOr } from '../../../utils/try-or.js';
import { encodeErrorFor } from '../../protocol/errors.js';
import type { Envelope } from '../../protocol/handshake.js';
import { forEachMember } from '../../serialization/object-graph.js';

/** The reason of the last unhandled rejection. It is wrapped because it can be `undefined`. */
let rejected: { readonly reason: unknown } | undefined;

/** Returns what was thrown. If the reason of a rejection is not an error, Node throws an error of its own instead. */
const thrownBehind = (error: unknown): unknown =>
  tryOr(() => (error as NodeJS.ErrnoException).code) === 'ERR_UNHANDLED_REJECTION' ? rejected?.reason : error;

/** Whether an uncaught error is an unhandled rejection, and no cancellation. */
function isFailedPromise(error: unknown, origin: string): boolean {
  const isRejection = origin === 'unhandledRejection' || (rejected !== undefined && rejected.reason === error);
  return isRejection && !tryOr(() => isCancellation(thrownBehind(error)));
}

/**
 * Whether a call of `node:fs` has failed, or is the `cause`. The message of such an error begins with its code, and
 * that of a socket's error with its system call.
 */
function isFileError(error: Error): boolean {
  return [error, error.cause].some((each) => {
    const { syscall, code, message } = Object(each);
    return syscall !== undefined && message.startsWith(code);
  });
}

/**
 * Lets a worker that has stopped survive a timer that uses what `teardown` has closed. A failed promise or system call
 * still ends it, because that may be a write.
 */
export function ignoreErrorsOfTimers(): void {
  const ignore = (): void => undefined;
  process.on('uncaughtException', ignore).prependListener('uncaughtExceptionMonitor', (error, origin) => {
    if (isFailedPromise(error, origin) || 'syscall' in Object(error)) process.off('uncaughtException', ignore);
  });
}

/**
 * Sends uncaught errors to the pool, because Node's own report loses details. A rejection without an error is reduced
 * to a short text, and a `DOMException` arrives without its name and message. See
 * test/upstream/worker-error-event-empties-domexception.sh.
 */
export function reportFatalErrors(post: (notice: Envelope) => void, remote?: 'another process'): void {
  // A listener would mark the rejection as handled, so `emit` is wrapped instead.
  const { emit } = process;
  process.emit = function (this: NodeJS.Process, ...event: [string, unknown]) {
    if (event[0] === 'unhandledRejection') rejected = { reason: event[1] };
    return Reflect.apply(emit, this, event);
  } as typeof emit;
  // On an unhandled rejection, Bun 1.5.0 calls neither `emit` nor the listeners for uncaught errors. So it is thrown,
  // unless the application listens for rejections too.
  if (process.versions.bun) {
    process.on('unhandledRejection', (reason) => {
      rejected = { reason };
      if (process.listenerCount('unhandledRejection') === 1) throw reason;
    });
  }
  process.on('uncaughtExceptionMonitor', (error, origin) => {
    const thrown = thrownBehind(error);
    let hasDeepProperty: boolean | undefined;
    // Encode the error as `encodeForPosting` does, and note whether a property is deeply nested. The depth is checked
    // before `structuredClone`, which may throw on a deep value.
    const encoded = encodeErrorFor(thrown, remote, (copy) => {
      // The check can overflow a small stack. That is safe to ignore: Node cannot send a deep value from it either.
      hasDeepProperty ||= tryOr(() => isTooDeep(copy));
      return structuredClone(copy);
    });
    // Without a listener, Node is about to report the error itself. Exit first where that report would do harm:
    // - In a worker process, it would print what the pool already reports.
    // - From a thread, too many causes can make it throw or hang, even after a capture callback has rethrown the error.
    // - From a thread, a deep property can make it throw in the main thread. If there is a capture callback, such as
    //   that of a domain, this error is left to it.
    // Decide after the encoding, because the getters that it calls can change the causes.
    const isFatal =
      process.listenerCount('uncaughtException') === 0 &&
      (isMainThread ||
        tryOr(() => hasTooManyCauses(thrown)) ||
        (hasDeepProperty && !process.hasUncaughtExceptionCaptureCallback()));
    // A file stream that nobody watches hides a failed write, just as a promise that nobody awaits does.
    const mayHideLoss = isFailedPromise(error, origin) || tryOr(() => isFileError(error));
    post({ rearguard: { type: 'died', error: encoded, isFatal, mayHideLoss } });
    if (isFatal) process.exit(1);
  });
}

/** The most causes, or levels of a property, that are left to Node, whose report fails at a few thousand. */
const MAX_ERROR_DEPTH = 1_000;

/** Whether a chain of causes is longer than `MAX_ERROR_DEPTH`, as a cycle is. */
function hasTooManyCauses(error: unknown): boolean {
  for (let depth = 0; depth <= MAX_ERROR_DEPTH; depth++) error = (error as Error | undefined)?.cause;
  return isObject(error);
}

/** Whether a value has over `MAX_ERROR_DEPTH` levels. Pass a copy: the original may have slow or endless getters. */
function isTooDeep(copy: unknown, depth = 0, seen = new Set<unknown>()): boolean {
  if (!isObject(copy) || ArrayBuffer.isView(copy) || seen.has(copy)) return false;
  seen.add(copy);
  // The `cause` of an error is not enumerable.
  let isDeep = depth > MAX_ERROR_DEPTH || isTooDeep((copy as Error).cause, depth + 1, seen);
  // The last argument lets an array's named properties go unchecked. Listing them copies the array, which can exhaust
  // a limited heap.
  forEachMember(copy, (member) => (isDeep ||= isTooDeep(member, depth + 1, seen)), false);
  return isDeep;
}
