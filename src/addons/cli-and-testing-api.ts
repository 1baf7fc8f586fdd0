// Parts of the core that `cli` and `testing` reuse. Other add-ons are limited to `pool-api.ts`.

export { drainableOf } from '../pool/drain-on-signals.js';
export { OrderedSink } from '../results/ordered-sink.js';
export { selectSolver } from '../solver/hooks.js';
export { hooksRule } from '../workers/check-worker.js';
export { inlineLinks } from '../workers/inline-link.js';
