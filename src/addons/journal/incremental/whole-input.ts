// An incremental run forgets the tasks that are gone only once it is sure that it has seen the whole job. These are its
// checks.

import type { CompleteInput } from '../changes/absent-tasks.js';
import type { StoredCounts } from '../changes/result-count.js';
import type { Checkpoint } from '../checkpoint.js';
import type { JournalReader } from '../storage/reader.js';

/** Even a tiny job may lose this many results from one run to the next. */
const USUAL_LOSS = 10;

/** @throws JournalError: the input has completed, but may be only a part of the job. */
export function refusePartialInput(run: Checkpoint, { end, hasGaps }: CompleteInput): void {
  // That is how a failed export or a wrong folder looks.
  if (end === 0) {
    throw run.error(
      'the input is empty, so incremental counts no task as removed. If no task is left, delete the journal',
    );
  }
  if (hasGaps) {
    throw run.error(
      'some tasks had no valid id or were dropped, so incremental counts no task as removed. Mend the input',
    );
  }
}

/**
 * Compares this run's counts with those of the last complete run, and then stores them in their place.
 *
 * @throws JournalError: too few tasks have succeeded, as after half an upload or in an outage.
 */
export function acceptCounts(run: Checkpoint): void {
  const { journal, settings, count } = run;
  const { resultCount = 0, rowCount, inputRows: lastInputRows = 0 } = journal.meta('job');
  const refuseLoss = (before: number, now: number, finding: string): void => {
    const hasShrunk = before - now > Math.max(USUAL_LOSS, before / 3);
    if (!hasShrunk || settings.allowShrink) return;
    throw run.error(
      `${finding}, so incremental counts no task as removed. Check the input and the failed tasks. If that is ` +
        'intended, set allowShrink (--allow-shrink) for one run',
    );
  };
  const [newCount, lastCount] = rowCount === undefined ? [count.tasks, resultCount] : [count.rows, rowCount];
  const unit = newCount === count.tasks ? 'tasks' : 'rows';
  refuseLoss(lastCount, newCount, `${newCount} ${unit} have a result, but ${lastCount} had one before`);
  // Failed rows are still in the input, so a night with many of them must not let the next one lose them.
  const inputRows = count.rows + count.failedRows;
  refuseLoss(lastInputRows, inputRows, `${inputRows} rows are in the input, but ${lastInputRows} were before`);
  journal.noteInJob({ resultCount: count.tasks, rowCount: count.rows, inputRows });
}

/** Counts the stored outcomes, unless the stored counts cover them. It yields after each range of rows. */
export function* recount(
  journal: JournalReader,
  { resultCount = 0, rowCount, hasUncountedResults }: StoredCounts = {},
): Generator<undefined, StoredCounts> {
  if (!hasUncountedResults && (rowCount !== undefined || resultCount > 0)) return { resultCount, rowCount };
  let stored = 0;
  for (const { done } of journal.counts()) {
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
