import type { Journal } from '../../base/contract/journal.js';
import { OptionError } from '../../base/errors/error-classes.js';
import { checkAll, flag, milliseconds, need, oneOf, or, type Rules, text } from '../../platform/option-rules.js';
import type { CheckedSolveOptions, StreamDefinition, StreamJournal } from '../../pool/extension.js';
import { inTurns } from './in-turns.js';
import { JournalError } from './journal-error.js';
import { DISK, type Disk, JournalFile } from './journal-file.js';
import { lockJournal } from './journal-lock.js';
import { JournalRun, type JournalSettings } from './journal-run.js';
import { readOutcomes } from './known-outcomes.js';
import { realPath } from './real-path.js';
import { rewrite } from './rewrite-journal.js';

/** Options of `fileJournal`. An option that is `undefined` has its default. */
export interface FileJournalOptions {
  /**
   * Which results of earlier runs a run emits before its own:
   * - `none`: those that the consumer did not get, because the process was killed. It may get the results of the last
   *   50 ms before that a second time.
   * - `results`: all of them, in the order in which they were stored.
   *
   * No task is executed for that. Default `none`.
   */
  readonly replay?: 'none' | 'results' | undefined;
  /**
   * Whether tasks that have failed are executed again: those that went to `deadLetters`, or were among the `outcomes`.
   * With `onOutcome` or `payload`, so is one that comes again in the same run. Their old records are removed. Default false.
   */
  readonly retryFailed?: boolean | undefined;
  /**
   * After how many milliseconds the disk must have what was written, above 0. After a power loss at most the outcomes of
   * this time are missing, and their tasks are executed again. `'always'`: each result waits for the disk before it is
   * emitted, so nothing is missing. A killed process loses nothing either way. Default 1,000.
   */
  readonly syncMs?: number | 'always' | undefined;
  /**
   * What happens when the scheduler gives the same `id` twice in one run, as `SCAN` of Redis may: `error` ends the run
   * with a `JournalError`, and `skip` passes over the second task. It does not apply with `onOutcome` or `payload`.
   * Default `error`.
   */
  readonly repeatedIds?: 'error' | 'skip' | undefined;
  /**
   * A text that tells this job from others with the same worker, such as its settings. A journal that has outcomes of
   * another job is refused with a `JournalError` that names both. Default: none.
   *
   * Without this text, a job is its worker and its `solver`. A worker file is known by its path, not by its content. It
   * stays the same if the journal moves, or both move together, or it has the same place in a package of the same name.
   * A hash that a bundler has added to its name is ignored. Workers that are
   * given as functions cannot be told apart, so name their jobs here.
   */
  readonly job?: string | undefined;
  /**
   * Whether to go on with the journal of another job. Its outcomes count for this job, and it belongs to this job from
   * then on. Tasks that are known by number still cannot go on by `id`, nor the other way round. Default false.
   */
  readonly force?: boolean | undefined;
}

/** A journal in a file. Made by `fileJournal`. */
export interface FileJournal extends Journal {
  /** Path of the file. */
  readonly path: string;
  /**
   * Writes the file anew, without what no run needs. The old file stays until the new one is complete.
   *
   * @returns a promise that resolves when the new file is in place. It rejects with `JournalError` if a run uses the
   * journal, or if it cannot be read or written.
   */
  compact(): Promise<void>;
}

const RULES: Rules<Omit<JournalSettings, 'path' | 'disk' | 'wrap'>> = {
  replay: or(oneOf('none', 'results'), 'none'),
  retryFailed: or(flag, false),
  repeatedIds: or(oneOf('error', 'skip'), 'error'),
  syncMs: or((given, option) => (given === 'always' ? given : milliseconds(given, option)), 1000),
  job: or(text, ''),
  force: or(flag, false),
};

/**
 * Keeps the outcomes of a stream of tasks in a file, so that the work goes on where it was after the process was killed.
 * Give it to the option `journal` of `workerPool`, `pool.solve` and its kind, and start the program again with the same
 * path.
 *
 * ```marbles
 * The second run does what the first has left
 *
 * worker 1    a==b==c=!--c==d==----
 * first run   ---A--B--------------
 * second run  --------------C--(D|)
 * ```
 *
 * **Taken** The next run delivers each result again that the consumer was not done with. A loop is done when it asks for
 * the next, so the result at a `break` or a throw comes again. `mapAsync` is done when its call is. A plain subscriber and
 * another pool are done when they have got it, and a Node or web stream when it reads on: if it buffers results, save
 * them in `processResult`. The file stays locked until the consumer is done or has left.
 *
 * **Guarantees** The outcome of a task is in the file before you get its result, so the task is never executed again. Tasks
 * without an outcome are executed again. Each task has one record, whatever was killed when.
 *
 * **Values** Results come back as they were delivered, and tasks as their worker got them. Of a typed array only its own
 * bytes are stored. A task fails, without a retry, if it, a result or a child task holds what exists only in this process (a
 * `SharedArrayBuffer`, a `Blob`, a port), or if they need more than 500 MB in the file. The record of a task that cannot be
 * stored has a text that describes it.
 *
 * **A task that kills the whole process** fails after about five such ends, with a `TaskError` that names it. To find it,
 * the runs after a crash do their first tasks one at a time. Then they run the suspect after longer and longer pauses,
 * from 1 s on, each twice as long as the last run lived. It is blamed only if the end of the process moves with its
 * start, so kills from outside do not count, unless they wait for that task. `retryFailed` runs it again.
 *
 * **Brokers** With `onOutcome` or `payload`, no task is passed over. One whose `id` has an outcome, of this run or an
 * earlier one, gets it without being executed, so `onOutcome` can acknowledge each delivery. If the outcome was taken
 * before, only `onOutcome` gets it. Outcomes whose task does not come again are not delivered. A task has one result,
 * and only its payload is stored.
 *
 * **Cancellation** Tasks that were cancelled, or given up by `drain()`, have no outcome: the next run executes them.
 *
 * @param path - the file. It is made by the first run. `<path>.lock` and `<path>.running` lie beside it during a run.
 * @param options - what a resumed run emits, and how the disk is treated.
 * @returns a journal for any number of runs, one after the other. A run errors with `JournalError` if another process uses
 * the file or has taken it over, if the file is damaged or no journal, or if the disk is full.
 * @throws OptionError: an option is unknown or invalid.
 * @example
 * {@includeCode ../../../docs/snippets/guides/journal.ts}
 */
export function fileJournal(path: string, options?: FileJournalOptions): FileJournal {
  return journalOn(DISK, path, options);
}

/** Like `fileJournal`, on a disk of your own. See `JournalSettings.wrap`. */
export function journalOn(
  disk: Disk,
  path: string,
  options?: FileJournalOptions,
  wrap?: JournalSettings['wrap'],
): FileJournal & StreamJournal {
  const checkedPath = need<string>('the path of a file', (given) => typeof given === 'string' && given !== '')(
    path,
    'path',
  );
  const settings: JournalSettings = { ...checkAll(options, RULES), path: checkedPath, disk, wrap };
  return {
    path: checkedPath,
    job: settings.job,
    follow(stream: StreamDefinition) {
      checkStream(stream);
      return () => new JournalRun(stream, settings);
    },
    compact: () => compact(settings),
  };
}

function compact({ path, disk }: JournalSettings): Promise<void> {
  return new Promise((resolve, reject) => {
    const real = realPath(path);
    if (!disk.existsSync(real)) throw new JournalError(path, `there is no journal ${path}`);
    const lock = lockJournal(path, real);
    let file: JournalFile | undefined;
    const work = function* (): Generator<void, void> {
      file = new JournalFile(path, real, disk, { lock, syncMs: 'always', failed: () => undefined });
      const { header, known } = yield* readOutcomes(file);
      // A file without a first line is new: the next run begins it.
      if (header) yield* rewrite(file, disk, known, { withoutFailed: false });
    };
    const over = (): void => {
      file?.abandon();
      lock.release();
    };
    inTurns(
      work(),
      () => {
        over();
        resolve();
      },
      (error) => {
        over();
        reject(error);
      },
    );
  });
}

/** @throws OptionError: the tasks of the stream could not be found again, or not be written down */
function checkStream({ scheduler, options }: StreamDefinition): void {
  const { id, transferTask, overflow, onOutcome, payload } = options as CheckedSolveOptions<unknown, unknown>;
  if (transferTask) {
    const why = 'a task that was moved to its worker cannot be written down with its outcome. Leave one of them out';
    throw new OptionError('transferTask', transferTask, `transferTask cannot be combined with a journal: ${why}`);
  }
  if (id) return;
  if (onOutcome ?? payload) {
    const message = `a journal beside ${onOutcome ? 'onOutcome' : 'payload'} must know a message that comes again`;
    throw new OptionError('id', id, `${message}: give the option id, which names it: id: (message) => message.id`);
  }
  const advice =
    'give the option id, which names a task: id: (task) => task.path. Or make scheduler a function (from) => … that makes the tasks from that number on';
  // Functions that ignore the number are the reason to look at the length.
  if (typeof scheduler !== 'function' || scheduler.length === 0) {
    throw new OptionError('id', id, `a journal must know which task is which: ${advice}`);
  }
  if (!overflow.strategy?.startsWith('drop')) return;
  throw new OptionError(
    'id',
    id,
    `a journal cannot count tasks if overflow drops some of them: give the option id, which names a task`,
  );
}
