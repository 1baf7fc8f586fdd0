import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type FileJournal, fileJournal } from 'rearguard/journal';

/** What was read of a folder so far. It is kept until the scan is complete, so that a killed one can go on. */
export interface Journals {
  readonly gzip: FileJournal;
  readonly hash: FileJournal;
  /** Nothing is left to resume. */
  remove(): void;
}

/** @throws JournalError: another scan of this folder is at work */
export function openJournals(root: string, resume: boolean): Journals {
  const name = join(tmpdir(), `find-duplicates-${createHash('sha256').update(root).digest('hex').slice(0, 16)}`);
  // A kill loses the tables, and the files that wait between the pools. So each pool emits its earlier results again.
  const open = (pool: string) =>
    fileJournal(`${name}.${pool}.journal`, { id: String, replay: 'results', retryFailed: true });
  const [gzip, hash] = [open('gzip'), open('hash')];
  const remove = (): void => {
    for (const journal of [hash, gzip]) journal.remove();
  };
  if (!resume) remove();
  else if (!existsSync(gzip.path))
    console.error('find-duplicates: there is nothing to resume for this folder, so it is read from the beginning');
  return { gzip, hash, remove };
}
