import { writeFileSync } from 'node:fs';
import { warn } from '#platform';
import { AttemptObserver } from './attempt-observer.js';
import { htmlPage } from './html-page.js';
import { observeInto, type Reportable } from './observed-pool.js';
import { type RunRecord, RunRecorder } from './run-recorder.js';

/**
 * Writes a page about a run: what each worker did when, how long tasks took, how many were done over time, the slowest
 * tasks, and those that failed with the last lines that they printed (with `logs: 'capture'`).
 *
 * The page is one HTML file that needs no network. It is written when the pool has stopped or failed, before the
 * Observable of a mission completes. Each run of a mission replaces the page of the run before.
 *
 * Memory and the size of the page stay bounded: with many tasks, the timeline shows how busy the workers were, and one
 * by one only the 1,000 longest attempts. The page lists the first 100 failed tasks.
 *
 * Call `report` before the run begins: what happened before is missing.
 *
 * @param pool - what `openPool` or `workerPool` returned.
 * @param file - path of the page. An existing file is replaced.
 * @returns a function that writes the page at once and ends the report, for a pool that stays open.
 * @throws OptionError: `pool` is not a pool, or the file cannot be written. If writing fails later, a process warning
 * says so.
 * @example
 * {@includeCode ../../../../docs/snippets/guides/report.ts}
 */
export function report(pool: Reportable, file: string | URL): () => void {
  const save = (record: RunRecord): void => {
    try {
      writeFileSync(file, htmlPage(record));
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
