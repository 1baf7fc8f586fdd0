import { writeFileSync } from 'node:fs';
import { warn } from '#platform';
import { checkAll, need, or, type Rules, text } from '../../../platform/option-rules.js';
import { AttemptObserver } from './attempt-observer.js';
import { htmlPage } from './html-page.js';
import { observeInto, type Reportable } from './observed-pool.js';
import { type RunRecord, RunRecorder } from './run-recorder.js';

/** Options of `report`, which are shown in the header of the page. */
export interface ReportOptions {
  /** Name of the job, which is the title of the page. Default: none. */
  readonly job?: string | undefined;
  /** Where the tasks come from, such as the name of a file. Default: none. */
  readonly input?: string | undefined;
  /**
   * The numbers of tasks that succeeded and failed in earlier runs, as returned by `readJournal(path).summary()`.
   * Default: none.
   */
  readonly earlier?: { readonly done: number; readonly failed: number } | undefined;
}

const RULES: Rules<Required<ReportOptions>> = {
  job: or(text),
  input: or(text),
  earlier: or(
    need('{ done, failed }, two non-negative integers', (given: ReportOptions['earlier'] | null) =>
      [given?.done, given?.failed].every((count) => Number.isSafeInteger(count) && Number(count) >= 0),
    ),
  ),
};

/**
 * Writes an HTML report of a run. It lists the failed tasks with the file and line of each error, followed by a
 * timeline of the workers, the throughput, the distribution of run times and the slowest tasks. Results replayed from a
 * journal are only counted.
 *
 * The report is a single file that works offline. It is written when the pool stops or fails, before `pool$` completes.
 * Each run of a `workerPool` overwrites the previous report.
 *
 * Memory use and file size are bounded. For large runs, the timeline shows worker utilization, plus the 1,000 longest
 * attempts and the first 200 failed attempts. Only the first 100 failed tasks are listed.
 *
 * Call `report` before the run starts, because earlier events are not recorded.
 *
 * @param pool - what `createPool` or `workerPool` returned.
 * @param file - path of the page. An existing file is replaced.
 * @param options - the description of the job in the report's header.
 * @returns a function that writes the page immediately and ends the report, for a pool that stays open.
 * @throws OptionError: `pool` is not a pool, an option is unknown or invalid, or the file cannot be written. If writing
 *   fails later, a process warning is emitted.
 * @example
 * {@includeCode ../../../../docs/snippets/guides/report.ts}
 */
export function report(pool: Reportable, file: string | URL, options?: ReportOptions): () => void {
  const metadata = checkAll(options, RULES);
  const save = (record: RunRecord): void => {
    try {
      writeFileSync(file, htmlPage(record, metadata));
    } catch (error) {
      warn(`the report was not written: ${error instanceof Error ? error.message : error}`);
    }
  };
  const observer = new AttemptObserver(() => new RunRecorder(save));
  const stop = observeInto(file, pool, observer);
  return () => {
    stop();
    observer.end('running');
  };
}
