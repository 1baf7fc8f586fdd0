// Counts the results of an incremental job, so that a run can tell half an input from a whole one. Each run may form
// other batches, so a batch counts as its rows.

import type { JournalReader } from '../storage/reader.js';
import type { Meta, TaskKey } from '../storage/schema.js';
import type { NewOutcome } from '../storage/writer.js';

/** The fields of the stored job below which an incremental run must not fall far. */
type StoredCounts = Pick<Meta['job'], 'resultCount' | 'rowCount' | 'hasUncountedResults'>;

/** The batches that a task is or holds. */
type Batches = readonly unknown[][];

/** The tasks of this run that have a result, whether they were executed or skipped. */
export class ResultCount {
  tasks = 0;
  rows = 0;
  /** The rows of each batch that is being executed. */
  private readonly running = new WeakMap<TaskKey, number>();

  skip(batches: Batches): void {
    this.add(rowsOf(batches));
  }

  execute(batches: Batches, key: TaskKey): void {
    const rows = rowsOf(batches);
    if (rows !== 1) this.running.set(key, rows);
  }

  store({ key, texts }: NewOutcome): void {
    if (texts.failure === undefined) this.add(this.running.get(key) ?? 1);
  }

  private add(rows: number): void {
    this.tasks++;
    this.rows += rows;
  }
}

const rowsOf = (batches: Batches): number => batches.reduce((sum, { length }) => sum + length, 0) || 1;

/** Returns the counts with which a run starts. It yields after each range of rows, so that the caller can pause. */
export function* countsAtStart(
  journal: JournalReader,
  isIncremental: boolean,
  { resultCount = 0, rowCount, hasUncountedResults }: StoredCounts = {},
): Generator<undefined, StoredCounts> {
  if (!isIncremental) return { resultCount, rowCount, hasUncountedResults: true };
  if (!hasUncountedResults && (rowCount !== undefined || resultCount > 0)) return { resultCount, rowCount };
  let stored = 0;
  for (const { done } of journal.isNew ? [] : journal.counts()) {
    stored += done;
    yield;
  }
  const tasks = Math.max(resultCount, stored);
  // A stored array does not show whether it was a batch, so if no run has counted rows, only tasks can be compared.
  return {
    resultCount: tasks,
    rowCount: rowCount === undefined && tasks > 0 ? undefined : Math.max(rowCount ?? 0, tasks),
  };
}
