import type {
  OnlyWithSolvers,
  SolverResult,
  SolversOf,
  SolverTask,
  WithSolver,
} from '../../base/contract/named-solvers.js';
import type { OnlyWithFile, ResultOf, TaskOf, WorkerModule } from '../../base/contract/worker-input.js';
import { abortedBy } from '../../base/interop/abort-listeners.js';
import { SharedMissionRun, type StartRun, sourceFor, streamOf, WorkerPool } from '../../pool/extension.js';
import { connectorOf } from './connector-of.js';
import { openRemotePool } from './controller/remote-crew.js';
import { DurableRun } from './durable/durable-run.js';
import { type CheckedRun, checkNatsPool } from './options/check-nats-options.js';
import type { NatsPoolOptions } from './options/nats-options.js';
import { checkSerializer } from './protocol/check-serializer.js';

// This signature is first, or TypeScript would take the file and the name for the types of task and result.
/**
 * Runs the tasks of a scheduler on many machines. The next signature describes how.
 *
 * This one is for named solvers. Write the name after the file, because TypeScript cannot infer it
 * there: `natsPool<typeof import('./solve.worker.js'), 'hash'>(…)`.
 *
 * @typeParam M - `typeof import('./solve.worker.js')`.
 * @typeParam N - the name of the solver.
 * @typeParam P - what is emitted: what `processResult` returns, or the result of the solver without it.
 */
export function natsPool<
  M extends WorkerModule = never,
  N extends keyof SolversOf<M> = keyof SolversOf<M>,
  P = SolverResult<SolversOf<M>[N]>,
>(
  options: WithSolver<NatsPoolOptions<SolverTask<SolversOf<M>[N]>, SolverResult<SolversOf<M>[N]>, P>, N>,
  ...only: OnlyWithSolvers<SolversOf<M>>
): WorkerPool<P>;
/**
 * Runs the tasks of a scheduler on many machines. It is `workerPool` with hosts (`serveWorkers`) for its crew, and takes the same options, except those of the workers.
 *
 * ```text
 * scheduler ─► queue ═► hosts ═► RESULTS on the server ═► pool$
 *    ◄──────────── credits ◄────────────────────────────────┘
 * ```
 *
 * Each outcome is stored before it is delivered. A controller that crashed and is restarted with the same `run` continues where it stopped, with its order, keys, child tasks and retries.
 * A controller that is started while another one leads the run waits, and takes over if the other one is silent for `leaseTimeout`. If the run ends there, it ends here in the same way.
 * With the option `journal`, outcomes go into that file instead, and nothing is stored on the server.
 *
 * **Backpressure** as in `workerPool`: `queueCapacity` and `queueBytes` limit the tasks, `resultCapacity` the results. Without a host, the run waits.
 *
 * **Cancellation** when the last subscriber leaves or `signal` is aborted, the scheduler is closed, the hosts abort the tasks, and everything stored is deleted.
 * With `whenLeft: 'keep'`, everything stored is kept instead, and the hosts finish what they have.
 *
 * **Guarantees** every task is executed at least once, whichever process crashes. One controller never delivers a result twice.
 * After a crash of the controller, the next one may deliver the results of the last 50 ms again. When the Observable has completed or errored, no timer or connection that was opened here is left.
 *
 * @typeParam T - task; anything that can be cloned.
 * @typeParam R - result.
 * @typeParam P - emitted value: the return value of `processResult`, or `R` without it.
 * @param options - the scheduler, the server, and the settings of the run.
 * @returns an Observable like that of `workerPool`: all subscribers share one run. It completes when the scheduler has finished, the outcome of every task was delivered and every host has let go of the run.
 * Everything stored is deleted before that. In `quorum$` and `status$` each member is a host. It errors with the first failed task's `TaskError`, `TaskTimeoutError` or `WorkerLostError` (unless `deadLetters`
 * is given), `SourceError`, the error that `processResult` threw, `ConnectionError`, `ServerVersionError`, `ReplacedError`, `RunEndedError`, `RunDeletedError`, `StorageFullError`, or the reason of `signal`.
 * @throws OptionError: an option is missing, unknown or wrong; nothing was started.
 * @example
 * {@includeCode ../../../examples/many-machines/divisors.ts}
 */
export function natsPool<T, R, P = R>(options: NatsPoolOptions<T, R, P>): WorkerPool<NoInfer<P>>;
/**
 * Runs the tasks of a scheduler on many machines, with the types of task and result taken from the worker file. Otherwise it works like the other signature.
 *
 * @typeParam M - `typeof import('./solve.worker.js')`.
 * @typeParam P - emitted value: the return value of `processResult`, or the result of the worker without it.
 * @param only - nothing; see `OnlyWithFile`.
 */
export function natsPool<M extends WorkerModule = never, P = ResultOf<M>>(
  options: NatsPoolOptions<TaskOf<M>, ResultOf<M>, P>,
  ...only: OnlyWithFile<M, P>
): WorkerPool<P>;
/**
 * As above, for a `processResult` that returns another type than the worker, if you do not write that type. The results
 * are then `unknown`.
 *
 * @typeParam M - `typeof import('./solve.worker.js')`.
 */
export function natsPool<M extends WorkerModule = never>(
  options: NatsPoolOptions<TaskOf<M>, ResultOf<M>, unknown> & { readonly processResult: NonNullable<unknown> },
  ...only: OnlyWithFile<M>
): WorkerPool<unknown>;
export function natsPool(given: unknown): WorkerPool<unknown> {
  checkSerializer();
  const options = checkNatsPool(given as NatsPoolOptions<unknown, unknown>);
  return poolOf(options, options.journal ? unstoredRuns : storedRuns);
}

/** Like `natsPool`, but stores nothing on the server, even without a journal. */
export const unstoredNatsPool = (given: NatsPoolOptions<unknown, unknown>): WorkerPool<unknown> =>
  poolOf(checkNatsPool(given), unstoredRuns);

const poolOf = (options: CheckedRun, runs: (options: CheckedRun) => StartRun): WorkerPool<unknown> =>
  new WorkerPool(new SharedMissionRun(runs(options), () => abortedBy(options.signal)));

function storedRuns(options: CheckedRun): StartRun {
  const open = sourceFor(options.scheduler, options.overflow);
  return (consumer, inContext, started, ended) => {
    const run = new DurableRun(options, connectorOf(options.connection));
    const { core } = run;
    started(core);
    return { core, handle: run.start(open, { wanted: 'values', consumer, inContext, isMission: true, ended }) };
  };
}

/** Returns what starts runs that store nothing on the server. */
function unstoredRuns(options: CheckedRun): StartRun {
  const request = streamOf(options.scheduler, options);
  return (consumer, inContext, started, ended) => {
    const core = openRemotePool(options, connectorOf(options.connection));
    started(core);
    return { core, handle: core.feed(request({ wanted: 'values', consumer, inContext, isMission: true, ended })) };
  };
}
