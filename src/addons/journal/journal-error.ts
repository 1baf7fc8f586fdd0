import { RearguardError } from '../../base/errors/error-classes.js';

/**
 * A journal cannot be read or written: another process is using it, it is corrupt, the disk is full, or an outcome
 * cannot be stored. The message says which, and names the file. `cause` is the original error, if there is one.
 *
 * @example
 * {@includeCode ../../../docs/snippets/guides/journal-error.ts}
 */
export class JournalError extends RearguardError {
  override readonly name = 'JournalError';
  /** Path of the journal. */
  readonly path: string;
  constructor(path: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.path = path;
  }
}
