import { DEVELOPMENT } from '#development';
import { RearguardError } from '../base/errors/error-classes.js';

/** Recording a stack is the most expensive step of a call apart from its message, so it is rate-limited. */
const STACKS_PER_SECOND = 100;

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
 * Replaces the stack of a pool error with that of `origin`, which was captured during the call. The error's own stack
 * shows only an internal message handler.
 */
export function attachCallerStack(error: unknown, origin: Error, signal: AbortSignal | undefined): unknown {
  if (!DEVELOPMENT || !needsCaller(error, signal) || typeof origin.stack !== 'string') return error;
  named.add(error);
  // Only V8 begins a stack with the name and the message.
  const stack = origin.stack.replace(/^Error.*/, () => String(error));
  Reflect.set(error, 'stack', stack);
  return error;
}

/** The promise of a call, and where the call was made. */
export interface Caller {
  resolve(value: unknown): void;
  reject(error: unknown): void;
  /** Undefined if no stack was recorded. */
  readonly origin: Error | undefined;
  readonly signal: AbortSignal | undefined;
}

/**
 * Rejects a call with an error that names its caller. Without a recorded stack it does so one microtask later, when V8
 * can find the functions that await the call: see https://v8.dev/docs/stack-trace-api#async-stack-traces.
 */
export function rejectCaller({ origin, signal, resolve, reject }: Caller, error: unknown): void {
  if (origin) return reject(attachCallerStack(error, origin, signal));
  if (!DEVELOPMENT || !needsCaller(error, signal)) return reject(error);
  named.add(error);
  Promise.resolve()
    .then(() => {
      (Error as { captureStackTrace?(error: Error): void }).captureStackTrace?.(error);
      reject(error);
    })
    // V8 follows `resolve` to the promise of the call.
    .then(resolve, () => reject(error));
}
