// How an incremental run ends. It forgets the tasks that are gone, but only once it is sure that it has seen the whole job.

import { AWAITED } from '../earlier-outcomes.js';
import type { Steps } from '../input/coroutine.js';
import type { JournalRun } from '../run.js';
import type { CompleteInput } from '../changes/absent-tasks.js';

/** Even a tiny job may lose this many results from one run to the next. */
const USUAL_LOSS = 10;

/** @throws JournalError: the input has completed, but may be only a part of the job. */
export function refusePartialInput(run: JournalRun, { end, hasGaps }: CompleteInput): void {
  // The command reports those itself.
  if (run.settings.hasInvalidLines?.()) return;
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
  run.hasWholeInput = true;
}

/**
 * Called when every task of the whole input has an outcome. Deletes those of the tasks that are gone.
 *
 * @throws JournalError: too few tasks have succeeded, as after half an upload or in an outage.
 */
export function* forgetAbsentTasks(run: JournalRun): Steps {
  const { earlier, journal, settings, dependencies, count } = run;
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
  const absent = [...earlier.seqs(AWAITED)];
  yield* run.forgetInSteps(absent);
  settings.onForget?.(absent.length + (dependencies?.forgottenIds.size ?? 0));
  if (dependencies) {
    dependencies.giveUpOldVersions();
    yield* run.updateFiles(dependencies);
  }
}
