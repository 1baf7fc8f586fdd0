// Parts of the core that `cli` and `testing` reuse. Other add-ons are limited to `pool-api.ts`.

export { hooksRule } from '../options/worker.js';
export { OrderedSink } from '../results/ordered-sink.js';
export { selectSolver } from '../solver/hooks.js';
export { inlineLinks } from '../workers/inline-link.js';
