import { isThenable } from '../base/interop/is-thenable.js';

/**
 * Calls `work` and reports its result: at once if `work` is synchronous, later if it returns a promise.
 * Exactly one of the two callbacks is called, exactly once, even if a thenable misbehaves.
 */
export function callMaybeAsync<R>(
  work: () => R | PromiseLike<R>,
  succeeded: (value: R) => void,
  failed: (error: unknown) => void,
): void {
  let result: R | PromiseLike<R>;
  let isAsync: boolean;
  try {
    result = work();
    isAsync = isThenable(result);
  } catch (error) {
    return failed(error);
  }
  if (isAsync) Promise.resolve(result).then(succeeded, failed);
  else succeeded(result as R);
}
