import { checkAll, integerAtLeast, invalidOption, or } from '../../../platform/option-rules.js';
import { CHILD_TASK_ERROR, type Pool } from '../../../pool/extension.js';
import { ackWaitRule, type NatsOptions, natsRules } from '../options.js';
import { Broker } from './broker.js';
import { Machine } from './machine.js';
import { Runner } from './runner.js';

const NO_CHILD_TASKS =
  'context.enqueue() is not supported with remote(): return the child tasks from the solver, and submit them from the caller';

/** Options of `serve`. */
export interface ServeOptions extends NatsOptions {
  /**
   * Milliseconds of silence after which a machine or a caller is presumed dead, from 500. Tasks may run longer. The first
   * machine that serves a name sets it for all. Default 10,000.
   */
  readonly ackWait?: number | undefined;
  /** Number of workers that one task may crash on this machine, a positive integer, as for `Pool.run`. Default 3. */
  readonly maxCrashes?: number | undefined;
}

/** A pool that is serving remote callers. */
export interface PoolServer {
  /** Resolves once tasks are being fetched. If the server ends before that, it settles like `closed`. */
  readonly ready: Promise<void>;
  /**
   * Resolves when serving has ended, after `close()` or because the pool was closed. Rejects with a `ConnectionError` if
   * NATS cannot be used, or with the error of a pool that has failed.
   */
  readonly closed: Promise<void>;
  /** Stops fetching, gives unstarted tasks back and finishes the running ones. The pool stays open. Returns `closed`. */
  close(): Promise<void>;
}

/**
 * Runs the tasks of all `remote` workers with the same `name` in a pool. Call it on each machine. It starts at once,
 * reconnects after outages, and keeps the process alive until it is closed. The pool's `timeout` and `retry` apply to
 * each task on this machine.
 *
 * **Backpressure** It fetches a task for each free slot of the pool, and about 40 ms of short tasks in advance. Tasks
 * that have not started after 100 ms go to other machines.
 *
 * **Cancellation** A running task is aborted when its caller cancels it or has been disconnected for `ackWait`. Closing
 * the pool, for example through `drainOnSignals`, also closes the server gracefully.
 *
 * @typeParam T - task.
 * @typeParam R - result.
 * @param pool - what `createPool` returned.
 * @param options - where the tasks come from.
 * @returns the running server.
 * @throws OptionError: `pool` is not an open pool, or an option is unknown or invalid.
 * @example
 * {@includeCode ../../../../docs/snippets/remote/serve.ts}
 */
export function serve<T, R>(pool: Pool<T, R>, options: ServeOptions): PoolServer {
  if (typeof pool?.run !== 'function' || !pool.status$) throw invalidOption('pool', pool, 'what createPool returned');
  const { ackWait, maxCrashes, ...where } = checkAll(options, {
    ...natsRules(),
    ackWait: or(ackWaitRule),
    maxCrashes: or(integerAtLeast(1)),
  });
  const runner = new Runner((task, { solver, signal, queueTimeout }) =>
    (solver === undefined ? pool : pool.solver(solver)).run(
      task as never,
      { signal, queueTimeout, maxCrashes, [CHILD_TASK_ERROR]: NO_CHILD_TASKS } as never,
    ),
  );
  const machine = new Machine(new Broker(where), runner, pool.status$, ackWait);
  // A promise of its own, so that a fatal error is an unhandled rejection unless the user observes it.
  const closed = machine.closed.then(() => undefined);
  return {
    get ready() {
      return machine.ready.catch(() => closed);
    },
    closed,
    close() {
      machine.close();
      return closed;
    },
  };
}
