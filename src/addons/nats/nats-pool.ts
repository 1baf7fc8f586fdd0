import type { Choice, ResultFor, SolverName, TaskFor } from '../../base/contract/named-solvers.js';
import { abortedBy } from '../../base/interop/abort-listeners.js';
import { SharedMissionRun, type StartRun, sourceFor, streamOf, WorkerPool } from '../../pool/extension.js';
import { connectorOf } from './connector-of.js';
import { openRemotePool } from './controller/remote-crew.js';
import { DurableRun } from './durable/durable-run.js';
import { type CheckedRun, checkNatsPool } from './options/check-nats-options.js';
import type { NatsPoolOptions } from './options/nats-options.js';
import type { Hosts } from './options/typed-host-name.js';
import { checkSerializer } from './protocol/check-serializer.js';

/**
 * Runs the tasks of a scheduler on many machines. It is `workerPool` with hosts (`serveWorkers`) for its crew, and takes the same options, except those of the workers.
 *
 * ```marbles
 * bob dies: after ackWait, ada gets its task
 *
 * scheduler  (abc|)
 * host ada   a========c===--b===----
 * host bob   b======!---------------
 * results    ---------A---C-----(B|)
 * ```
 *
 * Each outcome is stored before it is delivered. A controller that crashed and is restarted with the same `run` continues where it stopped, with its order, keys, child tasks and retries.
 * A controller that is started while another one leads the run waits, and takes over if the other one is silent for `leaseTimeout`. If the run ends there, it ends here in the same way.
 * With the option `journal`, outcomes go into that file instead, and the server keeps no run.
 *
 * **Backpressure** as in `workerPool`: `queueCapacity` and `queueBytes` limit the tasks, `resultCapacity` the results. Without a host, the run waits.
 *
 * **Cancellation** when the last subscriber leaves or `signal` is aborted, the scheduler is closed, the hosts abort the tasks, and everything stored is deleted.
 * With `whenLeft: 'keep'`, everything stored is kept instead, and the hosts finish what they have.
 *
 * **Guarantees** every task is executed at least once, whichever process crashes. One controller never delivers a result twice.
 * After a crash of the controller, the next one may deliver the results of the last 50 ms again. When the Observable has completed or errored, no timer or connection that was opened here is left.
 *
 * @typeParam T - task; anything that can be cloned. Like all type parameters, it is inferred: give `name` its types with `HostsOf`.
 * @typeParam R - result.
 * @typeParam S - the named solvers of the hosts.
 * @typeParam N - the option `solver`.
 * @typeParam P - emitted value: the return value of `processResult`, or `R` without it.
 * @param options - the scheduler, the server, and the settings of the run.
 * @returns an Observable like that of `workerPool`: all subscribers share one run. It completes when the scheduler has finished, the outcome of every task was delivered and every host has let go of the run.
 * Everything stored is deleted before that. In `quorum$` and `status$` each member is a host. It errors with the first failed task's `TaskError`, `TaskTimeoutError` or `WorkerLostError` (unless `deadLetters`
 * is given), `SourceError`, the error that `processResult` threw, `ConnectionError`, `ServerVersionError`, `ReplacedError`, `RunEndedError`, `RunDeletedError`, `StorageFullError`, or the reason of `signal`.
 * @throws OptionError: an option is missing, unknown or wrong; nothing was started.
 * @example
 * {@includeCode ../../../examples/many-machines/divisors.ts}
 */
export function natsPool<T, R, S = unknown, N extends string | undefined = undefined, P = ResultFor<R, S, N>>(
  options: NatsPoolOptions<[SolverName<S>] extends [never] ? T : TaskFor<T, S, N>, ResultFor<R, S, N>, P> & {
    readonly name: Hosts<T, R, S>;
  } & Choice<S, N>,
): WorkerPool<NoInfer<P>> {
  checkSerializer();
  const checked = checkNatsPool(options as NatsPoolOptions<unknown, unknown>);
  return poolOf(checked, checked.journal ? unstoredRuns : storedRuns) as WorkerPool<P>;
}

/** Like `natsPool`, but keeps no run on the server, even without a journal. */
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

/** Returns what starts runs that the server does not keep. */
function unstoredRuns(options: CheckedRun): StartRun {
  const request = streamOf(options.scheduler, options);
  return (consumer, inContext, started, ended) => {
    const core = openRemotePool(options, connectorOf(options.connection));
    started(core);
    return { core, handle: core.feed(request({ wanted: 'values', consumer, inContext, isMission: true, ended })) };
  };
}
