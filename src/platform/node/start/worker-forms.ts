import { describeValue } from '../../../base/errors/describe-value.js';

export const WORKER_EXAMPLE = "new URL('./solve.worker.js', import.meta.url)";

/** What the `worker` option accepts, for error messages. */
export const WORKER_FORMS: string = `a URL such as ${WORKER_EXAMPLE}, a function that creates a worker, or an inlineWorker`;

/** The correct form to suggest if a string was given. */
export function suggestForString(given: string): string {
  if (/^[a-z]:[\\/]/i.test(given)) return `a URL, not a path: pathToFileURL(${describeValue(given)}) of node:url`;
  const isWhole = /^[a-z][a-z\d+.-]+:/i.test(given);
  return `a URL, not a string: new URL(${describeValue(given)}${isWhole ? '' : ', import.meta.url'})`;
}
