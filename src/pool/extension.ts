// All that add-ons may use of the core, apart from `base` and `platform`. `npm run arch` checks that they import nothing else.
export { checkHooks, checkWorker, serializerRule } from '../crew/check-worker.js';
export { Crew, type CrewConfig, type CrewEvents, type Outage } from '../crew/crew.js';
export { soon } from '../crew/link/inline/simulated-channel.js';
export type { Link, LinkEvents, Loss, OpenLink } from '../crew/link/link.js';
export { type Failure, failureOf, lossOf, startFailure } from '../crew/link/thread/thread-failure.js';
export { describeLoss, forcedLoss } from '../crew/restart-policy.js';
export { type CancelTimer, type StartTimer, timersOf } from '../crew/timers.js';
export { DeadlineTimer } from '../dispatch/deadline-timer.js';
export type { Dispatcher } from '../dispatch/dispatcher.js';
export { ObserverHub } from '../dispatch/observer-hub.js';
export type { DispatchGate, GateState } from '../dispatch/plan/model/dispatch-gate.js';
export type { PlanEvent } from '../dispatch/plan/model/events-and-commands.js';
export type { FeedConfig } from '../dispatch/plan/model/feed.js';
export { serves } from '../dispatch/plan/model/lanes.js';
export { taskOf } from '../dispatch/plan/model/leases.js';
export type { PlanView } from '../dispatch/plan/model/plan-state.js';
export { MAX_CREDIT } from '../dispatch/plan/model/result-room.js';
export type { FeedView, WorkerView } from '../dispatch/plan/model/view.js';
export {
  ABANDONED,
  type Abandonment,
} from '../dispatch/plan/model/worker-ledger.js';
export { retryAfter } from '../dispatch/retry-policy.js';
export { taskError, timeoutError } from '../dispatch/task-errors.js';
export { scanTimeouts, type TimedTask, type TimedWorker } from '../dispatch/timeout-scan.js';
export { PoolMembership } from '../quorum/pool-members.js';
export type { MemberHandle } from '../quorum/quorum-members.js';
export { makeSink, type ResultConsumer } from '../results/make-sink.js';
export { orderedSink } from '../results/ordered-sink.js';
export type { Consumer, ResultSink, SinkEvents } from '../results/result-sink.js';
export { selectSolver } from '../worker/select-solver.js';
export { drainOnSignals } from './api/drain-on-signals.js';
export { Pool } from './api/pool.js';
export { workerPool } from './api/worker-pool.js';
export { WorkerPool } from './api/worker-pool-observable.js';
export type { RunCore, StartRun } from './mission/mission-run.js';
export { SharedMissionRun } from './mission/share-run-among-subscribers.js';
export { clockOf, createCrew, openLinks } from './open-workers.js';
export {
  type CheckedPoolOptions,
  type CheckedSolveOptions,
  type CheckedWorker,
  checkPoolOptions,
  checkTaskOptions,
  schedulerRule,
} from './options/check-options.js';
export { limitRules } from './options/key-option-rules.js';
export { optionHint } from './options/option-hints.js';
export { callRules, poolRules } from './options/pool-option-rules.js';
export { checkCombination, label, solveRules } from './options/solve-option-rules.js';
export type { PoolEngine } from './pool-engine.js';
export type { Ending, FeedHandle, PoolCrew } from './pool-types.js';
export { statusStream } from './status/status-stream.js';
export { withText } from './status/status-text.js';
export { eta, ThroughputMeter } from './status/throughput.js';
export { DEFAULT_BYTES } from './streams/byte-limit.js';
export { type Destination, SOURCE, sourceFor, streamFrom, streamOf } from './streams/feed-request.js';
export { streams } from './streams/result-streams.js';
export type { KeptResults, KeptRun, KeptStream, MakeSink, StreamJournal } from './streams/stream-journal.js';
export { assemblePool } from './topology.js';
export { noWorkersError } from './worker-events.js';
