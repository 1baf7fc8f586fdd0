// Ends threads that are in a native call. Terminating one can abort the whole process, so the pool lets it linger until
// the call returns, and goes on without it.

import type { SchedulerLike, Subscription } from 'rxjs';
import type { WorkerId } from '../../task.js';
import type { LingeringThreads, ThreadEnding } from '../types.js';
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
  if (isolation === 'process') return undefined;
  return new NodeLingeringThreads({ timeout: Math.max(MIN_LINGER_MS, stopTimeout), max: size.max, clock });
}

interface LingeringConfig {
  /** Milliseconds that a stopped thread may remain in a native call before it is terminated. */
  readonly timeout: number;
  /** Number of threads that may linger at the same time. */
  readonly max: number;
  readonly clock: SchedulerLike;
}

/** The lingering threads of one pool. */
export class NodeLingeringThreads implements LingeringThreads {
  private readonly lingering = new Set<WorkerId>();
  private changed: () => void = () => undefined;
  private canRelease: (worker: WorkerId) => boolean;
  private readonly config: LingeringConfig;

  constructor(config: LingeringConfig) {
    this.config = config;
    this.canRelease = () => this.count < config.max;
  }

  get count(): number {
    return this.lingering.size;
  }

  has(worker: WorkerId): boolean {
    return this.lingering.has(worker);
  }

  connect(...[pool, workers, holdsKeys]: Parameters<LingeringThreads['connect']>): void {
    this.changed = () => pool.changed();
    this.canRelease = (worker) => workers.isStopping || (this.count < this.config.max && !holdsKeys(worker));
  }

  endingOf(worker: WorkerId): ThreadEnding {
    let timers: Subscription | undefined;
    let isInNativeCall = false;
    return {
      inNativeCall() {
        isInNativeCall = true;
      },
      begin: (thread, onReleased) => {
        const { timeout, clock } = this.config;
        const force = (): void => void thread.terminate();
        if (!isInNativeCall) force();
        if (timers) return;
        const own = clock.schedule(force, timeout);
        timers = own;
        own.add(
          clock.schedule(() => warnOnce('REARGUARD_LINGERING', () => lingeringWarning(worker, timeout)), WARN_MS),
        );
        const release = (): void => {
          if (!this.canRelease(worker)) return void own.add(clock.schedule(release, FORCE_MS));
          this.lingering.add(worker);
          // If the process exited now, it would terminate the thread during its native call.
          thread.keepProcessAlive(true);
          onReleased();
        };
        if (isInNativeCall) release();
        else own.add(clock.schedule(release, FORCE_MS));
      },
      over: () => {
        timers?.unsubscribe();
        if (this.lingering.delete(worker)) this.changed();
      },
    };
  }
}

const lingeringWarning = (worker: WorkerId, timeout: number): string =>
  `worker ${worker} was asked to stop, but is still in a native call. It ends when the call returns. After ` +
  `${timeout} ms it is terminated, which can abort the process. To wait longer, raise stopTimeout above ` +
  'that';
