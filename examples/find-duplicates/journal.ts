import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type FileJournal, fileJournal } from 'rearguard/journal';

/** The checkpoints of a scan. They are kept until it completes, so that an interrupted scan can resume. */
export interface Journals {
  readonly gzip: FileJournal;
  readonly hash: FileJournal;
  /** Deletes the checkpoints once the scan is complete. */
  remove(): void;
}

/** @throws JournalError: another scan of this folder is running */
export function openJournals(root: string, resume: boolean): Journals {
  const name = join(tmpdir(), `find-duplicates-${createHash('sha256').update(root).digest('hex').slice(0, 16)}`);
  // The totals and the files queued between the pools exist only in memory, so each pool replays its earlier results.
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
