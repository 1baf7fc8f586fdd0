// Ends threads that are in a native call. Terminating one can abort the whole process, so the pool lets it linger until
// the call returns, and goes on without it.

import type { SchedulerLike, Subscription } from 'rxjs';
import { noop } from 'rxjs';
import type { WorkerId } from '../../../task.js';
import type { ThreadEnding } from '../types.js';
import { warnOnce } from './warnings.js';

/** Terminating a thread during a native call can abort the process, so the call gets at least this long to return. */
const MIN_LINGER_MS = 30_000;

/**
 * Milliseconds within which a terminated thread exits, unless it is in a native call. This is also the polling interval
 * while too many threads linger.
 */
const FORCE_MS = 100;

/** Milliseconds after which a warning names a thread that still runs. */
const WARN_MS = 1_000;

interface PoolOfThreads {
  readonly isolation: 'thread' | 'process';
  readonly stopTimeout: number;
  readonly size: { readonly max: number };
}

/**
 * Creates the tracker for threads that were asked to stop during a native call. Returns undefined for worker processes,
 * which can safely be killed at any time.
 */
export function lingeringThreads(
  { isolation, stopTimeout, size }: PoolOfThreads,
  clock: SchedulerLike,
): LingeringThreads | undefined {
  return isolation === 'process' ? undefined : new LingeringThreads(stopTimeout, size.max, clock);
}

/**
 * Threads that a pool has abandoned during a native call. They receive no more tasks, and exit when the call returns.
 */
export class LingeringThreads {
  private readonly lingering = new Set<WorkerId>();
  private changed: () => void = noop;
  private canRelease: (worker: WorkerId) => boolean = () => this.count < this.max;
  /** Milliseconds that a stopped thread may remain in a native call before it is terminated. */
  private readonly timeout: number;
  /** Number of threads that may linger at the same time. */
  private readonly max: number;
  private readonly clock: SchedulerLike;

  constructor(stopTimeout: number, max: number, clock: SchedulerLike) {
    this.timeout = Math.max(MIN_LINGER_MS, stopTimeout);
    this.max = max;
    this.clock = clock;
  }

  /** Number of threads that linger now. */
  get count(): number {
    return this.lingering.size;
  }

  /** Whether the thread of this worker lingers. */
  has(worker: WorkerId): boolean {
    return this.lingering.has(worker);
  }

  /**
   * Connects this to its pool, before any thread ends.
   *
   * @param pool - `changed` is called when a thread that was let go has ended.
   * @param workers - while it is stopping, no worker is replaced, and any number may linger.
   * @param holdsKeys - whether tasks of a worker keep their keys until it has ended. Such a worker is waited for.
   */
  connect(
    pool: { changed(): void },
    workers: { readonly isStopping: boolean },
    holdsKeys: (worker: WorkerId) => boolean,
  ): void {
    this.changed = () => pool.changed();
    this.canRelease = (worker) => workers.isStopping || (this.count < this.max && !holdsKeys(worker));
  }

  /**
   * Returns the steps that end the thread of one worker. The thread is terminated at once, or after `timeout` if it has
   * reported a native call. If it stays alive meanwhile, it is _released_: it counts as lingering, and the pool stops
   * waiting for it.
   */
  endingOf(worker: WorkerId): ThreadEnding {
    let timers: Subscription | undefined;
    let isInNativeCall = false;
    let isOver = false;
    return {
      inNativeCall() {
        isInNativeCall = true;
      },
      begin: (thread, onReleased) => {
        const { timeout, clock } = this;
        const force = (): void => void thread.terminate();
        if (!isInNativeCall) force();
        // `begin` may be called again, but the timers start only once. Deno reports the exit during `terminate`.
        if (timers || isOver) return;
        const own = clock.schedule(force, timeout);
        timers = own;
        const warn = (): void => warnOnce('REARGUARD_WORKER_IN_NATIVE_CALL', () => lingeringWarning(worker, timeout));
        // Any other thread has been terminated already, and causes `REARGUARD_WORKER_WONT_STOP` if it still runs.
        if (isInNativeCall) own.add(clock.schedule(warn, WARN_MS));
        const release = (): void => {
          // Too many threads linger, or the tasks of this one still hold keys, so try again later.
          if (!this.canRelease(worker)) {
            own.add(clock.schedule(release, FORCE_MS));
            return;
          }
          this.lingering.add(worker);
          // If the process exited now, it would terminate the thread during its native call.
          thread.keepProcessAlive(true);
          onReleased();
        };
        // A terminated thread normally exits within `FORCE_MS`, and `over` then cancels its release.
        if (isInNativeCall) release();
        else own.add(clock.schedule(release, FORCE_MS));
      },
      over: () => {
        isOver = true;
        timers?.unsubscribe();
        if (this.lingering.delete(worker)) this.changed();
      },
    };
  }
}

const lingeringWarning = (worker: WorkerId, timeout: number): string =>
  `Worker ${worker} was asked to stop, but is still busy in native code, such as an add-on. Unless it finishes ` +
  `within ${timeout} ms, it will be terminated, which can crash the whole process. To give it longer, set the pool ` +
  `option stopTimeout above ${timeout}.`;
