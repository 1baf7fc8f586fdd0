import { rmSync } from 'node:fs';
import { JournalError } from '../journal-error.js';
import { Database, resultCode, SQLITE_BUSY } from './database.js';

/**
 * Keeps other runs out of a journal, and returns the function that releases it. The lock is an open transaction on an
 * empty database: the operating system releases it when the process dies, and the journal itself remains readable.
 *
 * @throws JournalError: another run holds the lock.
 */
export function lockJournal(path: string, realPath: string): () => void {
  const file = `${realPath}.lock`;
  const lock = new Database(file, 0);
  try {
    lock.exec('PRAGMA db.journal_mode = MEMORY; BEGIN IMMEDIATE');
  } catch (error) {
    lock.close();
    if (resultCode(error) !== SQLITE_BUSY) throw error;
    throw new JournalError(path, `the journal ${path} is in use by another run: wait for it, or use another path`);
  }
  return () => {
    lock.close();
    try {
      rmSync(file);
    } catch {
      // A leftover file locks nothing.
    }
  };
}
