// Counts what a resumed run takes over from earlier runs, for the status of the pool.

import type { ResumeCounts } from '../../quorum/status.js';
import type { OutcomeRow } from './database.js';
import type { JournalRun } from './run.js';

/**
 * Counts all stored outcomes as skipped from the start. If each were counted when the scheduler reaches its task, the
 * ones that are still ahead would be taken for remaining work.
 */
export class EarlierRuns {
  readonly counts: Record<keyof ResumeCounts, number>;
  private readonly run: JournalRun;
  /** One flag for each stored outcome: whether this run has come across it. */
  private readonly found: Uint8Array;
  /** The number of outcomes with an id that this run has not come across. */
  private missing: number;

  constructor(run: JournalRun) {
    // A broker does not send acknowledged messages again, so they are no part of this run.
    const { outcomes = 0, failed = 0, withId = 0, children = 0 } = run.isFromBroker ? {} : run.journal.totals();
    this.run = run;
    this.counts = { skipped: outcomes, skippedFailures: failed, replayed: 0, enqueuedEarlier: children };
    this.found = new Uint8Array(withId > 0 ? run.tracker.lastSeq + 1 : 0);
    this.missing = withId;
  }

  /** Records that the scheduler has produced the task of an outcome. */
  markFound(seq: number): void {
    if (this.found[seq] !== 0) return;
    this.found[seq] = 1;
    this.missing--;
  }

  /** Records that an outcome is delivered again, so the pool counts it as done or failed. */
  markReplayed(row: OutcomeRow): void {
    this.counts.replayed++;
    if (this.run.isFromBroker) return;
    if (row.id !== null) this.markFound(row.seq);
    this.discount(row);
  }

  /** Called when the scheduler has finished. Outcomes of tasks that it no longer produces were not skipped. */
  discountMissing(): void {
    if (this.missing === 0) return;
    for (const row of this.run.journal.statusesWithId()) if (this.found[row.seq] === 0) this.discount(row);
  }

  private discount({ status }: Pick<OutcomeRow, 'status'>): void {
    this.counts.skipped--;
    if (status === 'failed') this.counts.skippedFailures--;
  }
}
