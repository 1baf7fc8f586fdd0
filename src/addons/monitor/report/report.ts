import { writeFileSync } from 'node:fs';
import { warn } from '#platform';
import { checkAll, need, or, type Rules, text } from '../../../platform/option-rules.js';
import { AttemptObserver } from './attempt-observer.js';
import { htmlPage } from './html-page.js';
import { observeInto, type Reportable } from './observed-pool.js';
import { type RunRecord, RunRecorder } from './run-recorder.js';

/** Options of `report`: what the page says at its top. */
export interface ReportOptions {
  /** Name of the job, which is the title of the page. Default: none. */
  readonly job?: string | undefined;
  /** Where the tasks come from, such as the name of a file. Default: not named. */
  readonly input?: string | undefined;
  /** How many tasks earlier runs have done, and how many have failed: `summary()` of `readJournal` fits. Default: none. */
  readonly earlier?: { readonly done: number; readonly failed: number } | undefined;
}

const RULES: Rules<Required<ReportOptions>> = {
  job: or(text),
  input: or(text),
  earlier: or(
    need('{ done, failed }, two whole numbers from 0', (given: ReportOptions['earlier'] | null) =>
      [given?.done, given?.failed].every((count) => Number.isSafeInteger(count) && Number(count) >= 0),
    ),
  ),
};

/**
 * Writes a page about a run. First come the tasks that failed, with the file and line of the error.
 * Then what each worker did when, how many tasks were done over time, how
 * long they took, and the slowest. Results from a journal are only counted: no worker of this run has made them.
 *
 * The page is one HTML file that needs no network. It is written when the pool has stopped or failed, before the
 * Observable of a mission completes. Each run of a mission replaces the page of the run before.
 *
 * Memory and the size of the page stay bounded: with many tasks, the timeline shows how busy the workers were, and one
 * by one only the 1,000 longest attempts and the first 200 that failed. The page lists the first 100 failed tasks.
 *
 * Call `report` before the run begins: what happened before is missing.
 *
 * @param pool - what `createPool` or `workerPool` returned.
 * @param file - path of the page. An existing file is replaced.
 * @param options - what the page says about the job.
 * @returns a function that writes the page at once and ends the report, for a pool that stays open.
 * @throws OptionError: `pool` is not a pool, an option is unknown or invalid, or the file cannot be written. If writing
 * fails later, a process warning says so.
 * @example
 * {@includeCode ../../../../docs/snippets/guides/report.ts}
 */
export function report(pool: Reportable, file: string | URL, options?: ReportOptions): () => void {
  const about = checkAll(options, RULES);
  const save = (record: RunRecord): void => {
    try {
      writeFileSync(file, htmlPage(record, about));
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
