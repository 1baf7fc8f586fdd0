import type { Percentiles } from '../types/pool-status.js';

/** Number of buckets for each doubling: a reading is at most 4.5 % too high. */
const STEPS = 16;
const MIN_MS = 0.001;
const BUCKETS = 700;

/** A histogram of durations. Its buckets grow with the duration, so microseconds and hours fit into a few kilobytes. */
export class DurationHistogram {
  private readonly counts = new Float64Array(BUCKETS);
  private count = 0;
  private max = 0;

  record(ms: number, times = 1): void {
    const bucket = ms > MIN_MS ? Math.min(Math.ceil(Math.log2(ms / MIN_MS) * STEPS), BUCKETS - 1) : 0;
    this.counts[bucket] = (this.counts[bucket] as number) + times;
    this.count += times;
    if (ms > this.max) this.max = ms;
  }

  /** Returns undefined if nothing was recorded. */
  read(): Percentiles | undefined {
    if (this.count === 0) return undefined;
    return { p50: this.at(0.5), p90: this.at(0.9), p99: this.at(0.99), max: this.max };
  }

  private at(share: number): number {
    let left = this.count * share;
    const bucket = this.counts.findIndex((count) => {
      left -= count;
      return count > 0 && left <= 1e-9;
    });
    return Math.min(bucket === 0 ? MIN_MS : MIN_MS * 2 ** (bucket / STEPS), this.max);
  }
}
