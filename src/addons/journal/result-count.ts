// Counts the results of an incremental job, so that a run can tell half an input from a whole one.
//
// Each run may form other batches, so a batch counts as its rows. A run knows which of its own tasks are batches, but a
// stored array does not show that. So stored tasks are counted both ways, and the run picks one number at its end.

import type { Serializer } from '../../base/serialization/serializer.js';
import { isObject } from '../../utils/is-object.js';
import { tryOr } from '../../utils/try-or.js';
import { decodeValue } from './outcome-codec.js';
import type { Meta, TaskKey } from './schema.js';
import type { JournalSettings } from './settings.js';
import type { JournalReader, NewOutcome } from './storage.js';

/** The fields of the stored job below which an incremental run must not fall far. */
export interface StoredCounts extends Pick<Meta['job'], 'resultCount' | 'hasUncountedResults'> {
  /** Takes the place of `resultCount` in a run that has batches. Without it, `resultCount` has a batch as one result. */
  readonly rowCount?: number | undefined;
}

/** What this module uses of a `JournalRun`. */
interface OpeningRun {
  readonly settings: JournalSettings;
  readonly journal: JournalReader;
  readonly serializer: Serializer | undefined;
}

/** The batches that a task is or holds. */
type Batches = readonly unknown[][];

/** The tasks of this run that have a result, whether they were executed or skipped. */
export class ResultCount {
  tasks = 0;
  rows = 0;
  hasBatches = false;
  /** The rows of each batch that is being executed. */
  private readonly running = new WeakMap<TaskKey, number>();

  skip(batches: Batches): void {
    this.add(this.rowsOf(batches));
  }

  execute(batches: Batches, key: TaskKey): void {
    const rows = this.rowsOf(batches);
    if (rows !== 1) this.running.set(key, rows);
  }

  store({ key, texts }: NewOutcome): void {
    if (texts.failure === undefined) this.add(this.running.get(key) ?? 1);
  }

  private add(rows: number): void {
    this.tasks++;
    this.rows += rows;
  }

  private rowsOf(batches: Batches): number {
    if (batches.length === 0) return 1;
    this.hasBatches = true;
    return batches.reduce((sum, { length }) => sum + length, 0);
  }
}

/** Returns the counts with which a run starts. It yields after each row that it reads, so that the caller can pause. */
export function* countsAtStart(run: OpeningRun, stored: StoredCounts | undefined): Generator<undefined, StoredCounts> {
  const { resultCount = 0, rowCount, hasUncountedResults } = stored ?? {};
  if (!stored || !run.settings.incremental) return { resultCount, rowCount, hasUncountedResults: true };
  const isCounted = resultCount > 0 && !hasUncountedResults;
  if (isCounted && rowCount !== undefined) return { resultCount, rowCount };
  let tasks = 0;
  let rows = 0;
  for (const { status, task } of run.journal.outcomes()) {
    if (status === 'done') {
      tasks++;
      rows += tryOr(() => fewestRowsIn(decodeValue(task, run.serializer)), 1);
    }
    yield;
  }
  // A run that has not finished since may have added tasks or deleted some, so they only show the size of a batch.
  if (isCounted) return { resultCount, rowCount: Math.round(resultCount * (rows / tasks || 1)) };
  return raiseCounts(stored, tasks, rows);
}

/** Returns the counts of a journal that has held at least this much, and that no complete run has counted since. */
export const raiseCounts = (
  { resultCount = 0, rowCount = 0 }: StoredCounts,
  tasks: number,
  rows: number,
): StoredCounts => ({
  resultCount: Math.max(resultCount, tasks),
  rowCount: Math.max(rowCount, resultCount, rows),
  hasUncountedResults: true,
});

/** The rows of a stored task, if that is a batch or holds one. Too high a number would refuse a whole input. */
function fewestRowsIn(task: unknown): number {
  if (Array.isArray(task)) return task.length;
  const arrays = isObject(task) && !ArrayBuffer.isView(task) ? Object.values(task).filter(Array.isArray) : [];
  return arrays.length > 0 ? Math.min(...arrays.map(({ length }) => length)) : 1;
}
