/** Runs workers and schedulers on the caller's thread. Browsers use `lazy-inline.ts` instead. */

export { inlineLinks } from './inline-link.js';
export { inlineScheduler } from './inline-scheduler.js';
