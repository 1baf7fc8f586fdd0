import { describeValue } from '../../../base/errors/describe-value.js';

export const WORKER_EXAMPLE = "new URL('./solve.worker.js', import.meta.url)";

/** What the `worker` option accepts, for error messages. */
export const WORKER_FORMS: string = `a URL such as ${WORKER_EXAMPLE}, a function that creates a worker, or an inlineWorker`;

/** The correct form to suggest if a string was given. */
export function suggestForString(value: string): string {
  if (/^[a-z]:[\\/]/i.test(value)) return `a URL, not a path: pathToFileURL(${describeValue(value)}) of node:url`;
  const isAbsolute = /^[a-z][a-z\d+.-]+:/i.test(value);
  return `a URL, not a string: new URL(${describeValue(value)}${isAbsolute ? '' : ', import.meta.url'})`;
}
