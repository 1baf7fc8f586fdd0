import { config, throwError } from 'rxjs';
import { warn } from '#platform';
import type { Stage } from '../base/contract/source.js';
import { describeThrown } from '../base/errors/describe-thrown.js';
import { isAbortError } from '../base/interop/abort-listeners.js';

/**
 * Passes on what a scheduler threw while it was released. If no consumer can receive it any more, it goes to
 * `config.onUnhandledError` of RxJS, or becomes a warning. It must not end the process.
 */
export function reportReleaseError(stage: Stage | undefined, error: unknown): void {
  // An `AbortError` is how a scheduler obeys its signal.
  if (isAbortError(error) || stage?.releaseFailed?.(error)) return;
  if (config.onUnhandledError) throwError(() => error).subscribe();
  else warn(`a scheduler threw ${describeThrown(error)} while it was closed`);
}
