import { isEntry } from '#worker-platform';

interface CallSite {
  getFileName(): string | null | undefined;
}
/** The non-standard stack trace API of `Error` in V8. */
interface StackTraceApi {
  prepareStackTrace?: ((error: unknown, sites: readonly CallSite[]) => unknown) | undefined;
  captureStackTrace?(into: object, above: unknown): void;
}

/** Whether the thread's entry file called `call` itself, rather than a file that it imports. False if the engine cannot tell. */
export function isCalledByEntry(call: unknown): boolean {
  const stackTraces = Error as unknown as StackTraceApi;
  const before = stackTraces.prepareStackTrace;
  const trace: { stack?: unknown } = {};
  try {
    // The text of a stack may have been source-mapped, and then it names other files.
    stackTraces.prepareStackTrace = (_, [site]) => site?.getFileName() ?? '';
    stackTraces.captureStackTrace?.(trace, call);
    return typeof trace.stack === 'string' && isEntry(trace.stack);
  } catch {
    // `Error` is frozen.
    return false;
  } finally {
    stackTraces.prepareStackTrace = before;
  }
}
