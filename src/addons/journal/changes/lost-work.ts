// After a failed `teardown` or an unhandled rejection, nothing tells which task has lost its write. So an incremental run
// forgets all its results, and the next one executes those tasks again.
//
// Such an error usually comes when the run has closed its journal, and on a lasting pool even after later runs. So this
// takes the lock anew, and keeps nothing of the run but the few numbers that identify its rows.

import { noop, type Subscription, take } from 'rxjs';
import { warnAndFail } from '#platform';
import { statOf } from '../../../base/platform/node/file-status.js';
import { describeThrown } from '../../../utils/describe.js';
import type { SessionPool } from '../../pool-api.js';
import { lockJournal } from '../storage/connection.js';
import { checkWritable } from '../storage/paths.js';
import { JournalWriter } from '../storage/writer.js';

interface WatchedRun {
  readonly path: string;
  readonly realPath: string;
  /** Calls `action` as soon as no run of this thread has the journal open. */
  readonly whenClosed: (realPath: string, action: () => void) => void;
  readonly pool: SessionPool;
}

/** Watches the workers of one incremental run, from its start until they have stopped. */
export class LostWorkWatch {
  private readonly run: WatchedRun;
  private readonly duringRun: Subscription;
  private hasError = false;
  private readonly seqs = { min: Infinity, max: -Infinity };
  /** A later run that empties or replaces the journal uses the same `seq` again, but not the same time. */
  private readonly times = { min: Infinity, max: -Infinity };

  constructor(run: WatchedRun) {
    this.run = run;
    this.duringRun = run.pool.workerErrors('all').subscribe(() => (this.hasError = true));
  }

  /** Records a commit, whose rows have `time` in their column `finished_at`. */
  stored(firstSeq: number, count: number, time: number): void {
    const { seqs, times } = this;
    seqs.min = Math.min(seqs.min, firstSeq);
    seqs.max = firstSeq + count - 1;
    times.min = Math.min(times.min, time);
    times.max = Math.max(times.max, time);
  }

  /** Called when the run has closed its journal. Until then it needs its rows, to notice a repeated id. */
  runClosed(): void {
    const { pool, whenClosed, realPath } = this.run;
    this.duringRun.unsubscribe();
    if (this.seqs.max < 0) return;
    const forget = (): void => whenClosed(realPath, () => this.forget());
    if (this.hasError) forget();
    else pool.workerErrors('current').pipe(take(1)).subscribe(forget);
  }

  private forget(): void {
    const { seqs, times } = this;
    const { path, realPath } = this.run;
    // A failure runs again anyway, and may be the only record of its task.
    const deletion =
      `DELETE FROM outcomes WHERE status = 'done' AND seq BETWEEN ${seqs.min} AND ${seqs.max} ` +
      `AND finished_at BETWEEN ${times.min} AND ${times.max}`;
    let unlock: (() => void) | undefined;
    let journal: JournalWriter | undefined;
    try {
      // The program has removed the journal.
      if (!statOf(realPath)) return;
      checkWritable(path, realPath);
      unlock = lockJournal(path, realPath);
      journal = new JournalWriter(path, realPath, 'always', noop);
      journal.deleteBetweenRuns(deletion);
    } catch (error) {
      warnAndFail(
        'REARGUARD_JOURNAL_NOT_CORRECTED',
        `A worker may have lost the work of finished tasks, but the journal ${path} still has their results, so later ` +
          `runs will skip them. To run them again, delete the journal, or run this SQL on it: ${deletion}. ` +
          `Details: ${describeThrown(error)}`,
      );
    } finally {
      journal?.close();
      unlock?.();
    }
  }
}
