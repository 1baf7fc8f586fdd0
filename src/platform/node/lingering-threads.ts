import type { SchedulerLike, Subscription } from 'rxjs';
import type { WorkerId } from '../../base/types/task.js';
import type { LingeringThreads, ThreadEnding } from '../platform-types.js';
import { warnOnce } from './process-warnings.js';

export interface LingeringConfig {
  /** Milliseconds that a thread may linger. Then it is ended by force. */
  readonly timeout: number;
  /** Number of threads that may linger at the same time. */
  readonly max: number;
  readonly clock: SchedulerLike;
}

interface PoolOfThreads {
  readonly isolation: 'thread' | 'process';
  readonly stopTimeout: number;
  readonly size: { readonly max: number };
}

/** Terminating a thread during a native call can abort the process, so the call gets at least this long to return. */
const MIN_LINGER_MS = 30_000;

/** Creates the lingering threads of a pool with these options. Undefined for processes, which can be ended at any time. */
export function lingeringThreads(
  { isolation, stopTimeout, size }: PoolOfThreads,
  clock: SchedulerLike,
): LingeringThreads | undefined {
  if (isolation === 'process') return undefined;
  return new NodeLingeringThreads({ timeout: Math.max(MIN_LINGER_MS, stopTimeout), max: size.max, clock });
}

/** Milliseconds in which a thread that is ended by force is gone, if no native call holds it up. Also the time between two looks for room. */
const FORCE_MS = 100;

/** Milliseconds after which a warning names a thread that still runs. */
const WARN_MS = 1_000;

export class NodeLingeringThreads implements LingeringThreads {
  private readonly lingering = new Set<WorkerId>();
  private changed: () => void = () => undefined;
  private mayLetGo: (worker: WorkerId) => boolean;
  private readonly config: LingeringConfig;

  constructor(config: LingeringConfig) {
    this.config = config;
    this.mayLetGo = () => this.count < config.max;
  }

  get count(): number {
    return this.lingering.size;
  }

  connect(...[pool, workers, holdsKeys]: Parameters<LingeringThreads['connect']>): void {
    this.changed = () => pool.changed();
    this.mayLetGo = (worker) => workers.isStopping || (this.count < this.config.max && !holdsKeys(worker));
  }

  endingOf(worker: WorkerId): ThreadEnding {
    let timers: Subscription | undefined;
    let isInNativeCall = false;
    return {
      inNativeCall() {
        isInNativeCall = true;
      },
      begin: (thread, letGo) => {
        const { timeout, clock } = this.config;
        const force = (): void => void thread.terminate();
        if (!isInNativeCall) force();
        if (timers) return;
        const own = clock.schedule(force, timeout);
        timers = own;
        own.add(clock.schedule(() => warnOnce('REARGUARD_LINGERING', () => stillRuns(worker, timeout)), WARN_MS));
        const release = (): void => {
          if (!this.mayLetGo(worker)) return void own.add(clock.schedule(release, FORCE_MS));
          this.lingering.add(worker);
          // The end of the process would end the thread by force.
          thread.keepProcessAlive(true);
          letGo();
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

const stillRuns = (worker: WorkerId, timeout: number): string =>
  `worker ${worker} was told to end, but a native call still runs in it. It ends when the call returns. After ${timeout} ms it is terminated, which can abort the process. To wait longer, raise stopTimeout above that`;
