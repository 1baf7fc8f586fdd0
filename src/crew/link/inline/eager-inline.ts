/** Runs workers and schedulers on the caller's thread. Browsers use `lazy-inline.ts` instead. */

import { type OpenBridge, openBridge } from './threads-js-bridge.js';
import { type ThreadsJsTerms, ThreadsJsValues } from './threads-js-values.js';

export { inlineLinks } from './inline-link.js';
export { inlineScheduler } from './inline-scheduler.js';

/** Resolves with what runs the worker runtime for a thread of threads.js. */
export const loadBridge = async (): Promise<OpenBridge> => openBridge;

/** See `ThreadsJsValues`. */
export const threadsJsValues = (terms: ThreadsJsTerms, unreadable: (cause: unknown) => void): ThreadsJsValues =>
  new ThreadsJsValues(terms, unreadable);
