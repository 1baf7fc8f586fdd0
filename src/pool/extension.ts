// All that add-ons may use of the core, apart from `base` and `platform`. `npm run arch` checks that they import nothing else.

export type { DispatchGate } from '../dispatch/dispatch-state.js';
export type { Dispatcher } from '../dispatch/dispatcher.js';
export { taskError } from '../dispatch/task-errors.js';
export type { WorkerLeases } from '../dispatch/worker-leases.js';
export { OrderedSink } from '../results/ordered-sink.js';
export type { Consumer, ResultConsumer, ResultSink, SinkEvents } from '../results/result-sink.js';
export { selectSolver } from '../worker/select-solver.js';
export { checkHooks, serializerRule } from '../workers/check-worker.js';
export type { ExternalWorker } from '../workers/external-worker.js';
export { inlineLinks } from '../workers/link/inline/inline-link.js';
export type { Link, LinkEvents, Loss } from '../workers/link/link.js';
export { type Failure, failureOf, lossOf, startFailure } from '../workers/link/thread/thread-failure.js';
export { Supervisor } from '../workers/supervisor.js';
export { drainOnSignals } from './api/drain-on-signals.js';
export { mapAsync } from './api/map-async.js';
export type { Pool } from './api/pool.js';
export { workerPool } from './api/worker-pool.js';
export { WorkerPool } from './api/worker-pool-observable.js';
export type { CheckedSolveOptions } from './options/check-options.js';
export type {
  JournalSession,
  MakeSink,
  StreamDefinition,
  StreamJournal,
} from './streams/definition.js';
export { SOURCE } from './streams/definition.js';
