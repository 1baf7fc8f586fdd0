import { lastValueFrom, type Observable, of, switchMap, takeUntil } from 'rxjs';
import type { Observer } from '../../base/types/pool-observer.js';
import type { CloseOptions, PoolOptions, Rate } from '../../base/types/pool-options.js';
import type { PoolStatus } from '../../base/types/pool-status.js';
import type { Quorum } from '../../base/types/quorum.js';
import { DRAIN_CALLED, withCause } from '../../quorum/interruption.js';
import { cancelsWaiting, checkLimit } from '../options/check-options.js';
import type { SharedRun } from '../shared-run.js';
import { PausableObservable } from '../streams/pausable-observable.js';
import { inOwnContext } from '../subscriber-context.js';

const EMPTY_QUORUM: Quorum = { members: [], allIdle: true, allStopped: true };

/**
 * The Observable of results that `workerPool` returns, with the status and the controls of its run.
 *
 * ```marbles
 * drain(): accepted tasks finish
 *
 * scheduler  (abc)---de----------------
 * drain()    -----------!--------------
 * worker 1   a========d====------------
 * worker 2   b=======c=====e=======----
 * pool$      --------BA----(CD)----(E|)
 * ```
 *
 * @typeParam R - the emitted type.
 * @example
 * {@includeCode ../../../docs/snippets/guides/drain.ts}
 * {@includeCode ../../../docs/snippets/guides/drain.out}
 */
export class PoolObservable<R> extends PausableObservable<R> {
  /**
   * Emits the current status on subscription, then a new one while it changes: at most ten per second, and at once when
   * the phase changes. Subscribing does not start a run. Never errors.
   *
   * Completes after the final status of the run, and a later subscriber receives only that status. If another run starts
   * synchronously, as with `retry()` and `repeat()`, it continues with that run. To follow runs that start after a delay,
   * subscribe for each: `merge(pool$, pool$.status$).pipe(retry({ delay }))`.
   */
  readonly status$: Observable<PoolStatus>;
  /**
   * Emits the states of the scheduler and the workers on subscription, then after every change. Completes like `status$`.
   * Subscribing does not start a run.
   */
  readonly quorum$: Observable<Quorum>;
  /** @internal */
  readonly shared: SharedRun;

  /** @internal */
  constructor(shared: SharedRun) {
    super((subscriber) => shared.subscribe(subscriber));
    this.shared = shared;
    this.status$ = inOwnContext(shared.status$.pipe(takeUntil(shared.finished$)));
    this.quorum$ = inOwnContext(
      shared.pool$.pipe(
        switchMap((pool) => pool?.parts.members.quorum$ ?? of(EMPTY_QUORUM)),
        takeUntil(shared.finished$),
      ),
    );
  }

  /** @internal */
  observe(observer: Observer): () => void {
    return this.shared.observe(observer);
  }

  /**
   * Changes the option `size` of the active run and of later ones, like `Pool.resize`.
   *
   * @throws OptionError: `size` is invalid.
   */
  resize(size: NonNullable<PoolOptions['size']>): void {
    this.shared.setLimit(checkLimit('size', size));
  }

  /**
   * Changes the option `rate` of the active run and of later ones, like `Pool.setRate`.
   *
   * @throws OptionError: `rate` is invalid.
   */
  setRate(rate: Rate | undefined): void {
    this.shared.setLimit(checkLimit('rate', rate));
  }

  /**
   * Stops dispatching tasks to the workers until `resume` is called. Idempotent. It also applies to runs that start
   * during the pause, so it can be called before the first subscription.
   *
   * Tasks that workers already have are finished and delivered. The pool still pulls tasks until the queue is full, and
   * cancellation, timeouts and retry delays continue. `status$` shows the pause. `drain` and `terminate` end it if a
   * run is active.
   */
  pause(): void {
    this.shared.setPaused(true);
  }

  /** Ends a `pause`. Does nothing if the pool is not paused. */
  resume(): void {
    this.shared.setPaused(false);
  }

  /**
   * Starts a graceful shutdown: stops pulling tasks from the scheduler, finishes and delivers those that were requested
   * or accepted, then completes. If the scheduler is a pipeline, its head is stopped and every stage finishes.
   * `onInterrupted` tells whether input was left unread. Tasks that have not entered the queue after `stopTimeout` go
   * to `PullFromOptions.onDropped`. A paused run is resumed. Does nothing if no run is active.
   *
   * ```marbles
   * drain(): accepted tasks finish
   *
   * scheduler  (abc)---de----------------
   * drain()    -----------!--------------
   * worker 1   a========d====------------
   * worker 2   b=======c=====e=======----
   * pool$      --------BA----(CD)----(E|)
   * ```
   */
  drain(options?: CloseOptions): void {
    if (cancelsWaiting(options)) this.shared.close(withCause(DRAIN_CALLED), 'cancel');
    else this.shared.close(DRAIN_CALLED, 'finish');
  }

  /**
   * Cancels all tasks immediately. Workers have `stopTimeout` to abort their tasks and run `teardown`, then they are
   * forcibly terminated. When all workers have stopped, the Observable errors with `reason`. If every task was already
   * settled and only the workers had to stop, it ends as it would have without this call.
   *
   * @param reason - default: an `AbortError`.
   * @returns a promise that resolves when all workers have stopped, or immediately if no run is active. Subscribing
   *   again starts a new run.
   */
  async terminate(reason: unknown = new DOMException('the pool was terminated', 'AbortError')): Promise<void> {
    await lastValueFrom(this.shared.terminate(reason), { defaultValue: undefined });
  }
}
