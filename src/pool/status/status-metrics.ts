import type { Observer } from '../../base/contract/pool-observer.js';
import type { PoolStatus } from '../../base/contract/pool-status.js';
import type { TaskCounts } from './status-totals.js';
import { TaskDurations } from './task-durations.js';
import { type PlainStatus, ThroughputMeter } from './throughput.js';

/** Adds rates and durations to the counts of a pool's status. */
export class StatusMetrics {
  private readonly durations = new TaskDurations();
  private readonly throughput: ThroughputMeter;
  private readonly now: () => number;
  private readers = 0;
  private stopMeasuring: (() => void) | undefined;

  constructor(now: () => number, concurrency: number) {
    this.now = now;
    this.throughput = new ThroughputMeter(now(), concurrency);
  }

  status(counts: Omit<PlainStatus, 'queuedMs' | 'ranMs'>, bySolver: ReadonlyMap<string, TaskCounts>): PoolStatus {
    const { durations } = this;
    const each = [...bySolver].map(([name, sum]) => [name, { ...sum, ...durations.of(name).read() }] as const);
    const solvers = each.length > 0 && { solvers: Object.fromEntries(each) };
    return this.throughput.read({ ...counts, ...durations.read(), ...solvers }, this.now());
  }

  /** Measures durations until the returned function is called. */
  measure(observe: (observer: Observer) => () => void): () => void {
    if (this.readers++ === 0) this.stopMeasuring = observe(this.durations);
    return () => {
      if (--this.readers === 0) this.stopMeasuring?.();
    };
  }
}
