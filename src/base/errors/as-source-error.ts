import { describeThrown } from './describe-thrown.js';
import { RearguardError, SourceError } from './error-classes.js';

/** Wraps an error that the scheduler threw in a `SourceError`. Errors of this library are returned unchanged. */
export function asSourceError(error: unknown): unknown {
  if (error instanceof RearguardError) return error;
  return new SourceError(`the scheduler failed: ${describeThrown(error)}`, { cause: error });
}
