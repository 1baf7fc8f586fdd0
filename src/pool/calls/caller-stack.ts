import { RearguardError } from '../../base/errors/error-classes.js';
import type { Call } from '../../results/promise-sink.js';

/** To record a stack takes 3 µs, more than all the rest of a tiny call. So only this many are recorded in a second. */
const STACKS_PER_SECOND = 1_000;

let second = 0;
let recorded = 0;

/** Whether a call may record its stack now. */
export function mayRecordStack(): boolean {
  const now = Math.floor(Date.now() / 1_000);
  if (now !== second) recorded = 0;
  second = now;
  return recorded++ < STACKS_PER_SECOND;
}

/** An error that ends several calls keeps the stack of the first. */
const named = /* @__PURE__ */ new WeakSet<Error>();

/** The errors of the application keep their stacks, and so does the reason of a signal. */
const needsCaller = (error: unknown, signal: AbortSignal | undefined): error is Error =>
  error instanceof RearguardError && !named.has(error) && error !== signal?.reason;

/**
 * Gives an error of the pool the frames of `origin`, which was made during the call. Its own frames are those of a
 * message handler, and say nothing.
 */
export function nameCaller(error: unknown, origin: Error, signal: AbortSignal | undefined): unknown {
  if (!needsCaller(error, signal) || typeof origin.stack !== 'string') return error;
  named.add(error);
  // Only V8 begins a stack with the name and the message.
  const stack = origin.stack.replace(/^Error.*/, () => String(error));
  Reflect.set(error, 'stack', stack);
  return error;
}

/** Checks the options of a call. A rule throws so far down that its ten frames end before the caller. */
export function checkForCaller<O, C>(check: (options: O) => C, options: O): C {
  try {
    return check(options);
  } catch (error) {
    throw nameCaller(error, new Error(), undefined);
  }
}

/** A call with what `rejectCall` needs. Fields are cheaper than a closure for each call. */
export interface PromisedCall extends Call {
  /** Undefined if the call has recorded no stack. */
  readonly origin: Error | undefined;
  rejectPromise(error: unknown): void;
}

/**
 * Rejects a call with an error that names its caller. Without a recorded stack it does so one microtask later, when V8
 * can find the functions that await the call: see https://v8.dev/docs/stack-trace-api#async-stack-traces.
 */
export function rejectCall(this: PromisedCall, error: unknown): void {
  const { origin, signal, resolve, rejectPromise } = this;
  if (origin) return rejectPromise(nameCaller(error, origin, signal));
  if (!needsCaller(error, signal)) return rejectPromise(error);
  named.add(error);
  Promise.resolve()
    .then(() => {
      (Error as { captureStackTrace?(error: Error): void }).captureStackTrace?.(error);
      rejectPromise(error);
    })
    // V8 follows `resolve` to the promise of the call.
    .then(resolve, () => rejectPromise(error));
}
