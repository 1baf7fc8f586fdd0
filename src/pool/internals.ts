// Parts of the core that `cli`, `testing` and `threads` reuse. Other add-ons are limited to `extension.ts`.

export { OrderedSink } from '../results/ordered-sink.js';
export { selectSolver } from '../worker/select-solver.js';
export { checkHooks } from '../workers/check-worker.js';
export { inlineLinks } from '../workers/link/inline/inline-link.js';
export { type Failure, failureOf, lossOf, startFailure } from '../workers/link/thread/thread-failure.js';
export { Supervisor } from '../workers/supervisor.js';
