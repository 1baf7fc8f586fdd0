import { RearguardError } from '../../errors.js';

/**
 * A journal cannot be used. For example, another run is using it, it is corrupt, or the disk is full. The message gives
 * the reason and names the file. `cause` is the original error, if there is one.
 *
 * @example
 * {@includeCode ../../../examples/journal/journal-error.ts}
 */
export class JournalError extends RearguardError {
  override readonly name = 'JournalError';
  override readonly code = 'REARGUARD_JOURNAL_ERROR';
  /** Path of the journal. */
  readonly path: string;
  constructor(path: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.path = path;
  }
}

/** Creates an error whose message ends with the path of the journal. */
export const journalError = (path: string, message: string, cause?: unknown): JournalError =>
  new JournalError(path, `${message} (journal ${path})`, cause === undefined ? undefined : { cause });
