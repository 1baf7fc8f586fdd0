// The errors of a journal that cannot be opened, read or written.

import { RearguardError } from '../../../errors.js';
import { JournalError } from '../journal-error.js';
import { resultCode, SQLITE_CORRUPT, SQLITE_FULL, SQLITE_NOTADB } from './connection.js';

/** Converts an error of SQLite or the file system to a `JournalError`. */
export function storageError(path: string, action: 'opened' | 'read' | 'written', cause: unknown): Error {
  if (cause instanceof RearguardError) return cause;
  const { message } = cause as Error;
  const code = resultCode(cause);
  if (code === SQLITE_NOTADB) return notAJournal(path);
  if (code === SQLITE_CORRUPT) return corrupt(path, message);
  const advice = code === SQLITE_FULL ? FREE_SPACE : '';
  return new JournalError(path, `the journal ${path} cannot be ${action}: ${message}${advice}`, { cause });
}

const FREE_SPACE =
  '. Free space on its disk. With millions of ids, it also needs space in the temporary folder, which the variable ' +
  'TMPDIR sets';

export const notAJournal = (path: string): JournalError =>
  new JournalError(path, `${path} is not a rearguard journal, or its header is corrupt: check the path`);

export const corrupt = (
  path: string,
  detail: string,
  advice = 'Restore a backup, or start a new journal',
): JournalError => new JournalError(path, `the journal ${path} is corrupt: ${detail}. ${advice}`);

export const toRunAgain = (seq: unknown): string => `To run its task again: DELETE FROM outcomes WHERE seq = ${seq}`;
