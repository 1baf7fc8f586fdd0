// The layer that makes a run incremental: it repeats the tasks whose value or files have changed, and forgets those that
// are gone. The methods follow the course of a run.

import { warn } from '#platform';
import type { Task } from '../../../task.js';
import { tryOr } from '../../../utils/try-or.js';
import type { CompleteInput } from '../changes/absent-tasks.js';
import { holdsBatch } from '../changes/batches.js';
import type { StoredCounts } from '../changes/result-count.js';
import type { Checkpoint } from '../checkpoint.js';
import { AWAITED, FAILED, RETRIED, SKIPPED } from '../earlier-outcomes.js';
import type { Steps } from '../input/coroutine.js';
import { decodeValue } from '../storage/outcome-codec.js';
import type { Meta, TaskKey } from '../storage/schema.js';
import { toText } from '../storage/values.js';
import { Dependencies, observableFile, observerOf } from './reads/file-dependencies.js';
import { acceptCounts, recount, refusePartialInput } from './whole-input.js';

const INCREMENTAL_BATCH =
  "incremental cannot follow a row that moves to another batch: put batch after the pool, or set replay: 'results'";

const INCREMENTAL_PART =
  'incremental needs the whole input in each run, but a queue or an earlier journal leaves out what is finished: ' +
  "remove the option, or set replay: 'results' on the earlier journal";

/** What an incremental run does beyond resuming. Its generators yield wherever the caller can pause. */
export class IncrementalRun {
  /** The input has completed, and nothing shows that a part of it is missing. */
  hasWholeInput = false;
  private readonly run: Checkpoint;
  /** Set if the workers can report which files they read. */
  private dependencies: Dependencies | undefined;
  private stopObserving: (() => void) | undefined;

  constructor(run: Checkpoint) {
    this.run = run;
  }

  /**
   * Empties the journal if something that concerns all tasks has changed. Returns the counts with which the run starts.
   *
   * @param stored - the job of the journal, unless that is new
   * @param otherVersion - how the job differs from the stored one, if it does
   */
  *open(stored: Meta['job'] | undefined, otherVersion: string | undefined): Generator<undefined, StoredCounts> {
    const { journal, settings, stream, realPath, count } = this.run;
    const warnOfRerun = (reason: string): void =>
      warn('REARGUARD_JOURNAL_EMPTIED', `All tasks run again, because ${reason} (journal ${settings.path}).`);
    const worker = observableFile(stream.poolOptions);
    if (worker) this.dependencies = new Dependencies(worker, realPath, journal.files, settings.force, warnOfRerun);
    const change = stored && this.dependencies ? yield* this.dependencies.check(otherVersion) : otherVersion;
    const counts = count.begin(stored, yield* recount(journal, stored));
    if (change) {
      // This precedes storing the new version, so that no outcome of the old one can survive a kill.
      journal.clear(counts);
      warnOfRerun(change);
    }
    return counts;
  }

  /** The rows of the files go last, so after a kill, the next run finds the same files changed. */
  *forgetReadersOfChangedFiles(): Generator<undefined, void> {
    const { run, dependencies } = this;
    if (!dependencies) return;
    const { journal, earlier, serializer } = run;
    const outcomes = journal.outcomes().map(({ seq, id, task }) => ({ seq, id, task: decodeValue(task, serializer) }));
    const seqs = yield* dependencies.readersOfChangedFiles(outcomes);
    for (const seq of seqs) earlier.change(seq, 0, FAILED | SKIPPED | AWAITED | RETRIED);
    yield* run.forgetInSteps(seqs);
    yield* dependencies.updateOutdatedRows(run);
  }

  /** The workers of a lasting pool keep the code and the data that they have loaded, so the run gets new ones. */
  *replaceWorkers(job: Meta['job']): Generator<Promise<void>, void> {
    if (!job.codeHash) return;
    const { done, release } = this.run.pool.replaceWorkers(this.dependencies && observerOf(this.run.realPath));
    this.stopObserving = release;
    if (done) yield done;
  }

  /** @throws JournalError: no later run could tell whether this task is gone. */
  checkTask(task: unknown, isInputPart: boolean): void {
    const { run } = this;
    if (isInputPart) throw run.error(INCREMENTAL_PART);
    if (run.settings.replay !== 'results' && holdsBatch(task)) throw run.error(INCREMENTAL_BATCH);
  }

  /** Records that the scheduler has produced a task, which therefore is not gone. */
  visit(key: TaskKey): void {
    this.dependencies?.forgottenIds.delete(key.value);
  }

  /** Whether the outcome `seq` still holds for this task. Even the order of keys counts: it may show in the result. */
  isUnchanged(task: unknown, seq: number): boolean {
    const { journal, serializer } = this.run;
    const isSame = tryOr(() => toText(task, serializer)) === journal.taskOf(seq);
    return isSame && !this.dependencies?.hasChangedSinceCheck(task, seq);
  }

  /** Called if the job has a child task. No later run could tell when that is gone. */
  refuseChildTasks(): never {
    throw this.run.error('incremental cannot follow child tasks: put all tasks into the input');
  }

  /** Calls `commit`, and adds to its transaction the files that the workers have read. */
  commit(tasks: readonly Task[], firstSeq: number, commit: (alsoStore?: () => void) => void): void {
    if (this.dependencies) this.dependencies.recorder.withReports(tasks, firstSeq, commit);
    else commit();
  }

  /** @throws JournalError: the input may be only a part of the job. */
  completeInput(input: CompleteInput): void {
    // The command reports its invalid lines itself.
    if (this.run.settings.hasInvalidLines?.()) return;
    refusePartialInput(this.run, input);
    this.hasWholeInput = true;
  }

  /**
   * Called when every task of the whole input has an outcome. Deletes those of the tasks that are gone.
   *
   * @throws JournalError: too few tasks have succeeded, as after half an upload or in an outage.
   */
  *forgetAbsentTasks(): Steps {
    const { run, dependencies } = this;
    acceptCounts(run);
    const absent = [...run.earlier.seqs(AWAITED)];
    yield* run.forgetInSteps(absent);
    run.settings.onForget?.(absent.length + (dependencies?.forgottenIds.size ?? 0));
    if (!dependencies) return;
    dependencies.giveUpOldVersions();
    yield* dependencies.updateOutdatedRows(run);
  }

  close(): void {
    this.stopObserving?.();
    this.dependencies?.recorder.close();
  }
}
