// When attempts may start: the pool's `rate`, and a pause. The rate of a key is kept by the queue of its stream.

import type { OutcomesFrame } from '../base/protocol/frames.js';
import type { Rate } from '../options/types.js';
import type { LeaseId } from '../task.js';
import { sumOf } from '../utils/arithmetic.js';
import { ArrayQueue } from '../utils/collections.js';
import type { DispatchState } from './state.js';
import type { TaskStream } from './task-stream.js';
import { revoke } from './work-stealing.js';
import type { WorkerLeases } from './worker-leases.js';

/**
 * A sliding-window log: at most `rate.limit` attempts in any period of `rate.interval`. An attempt reserves its start
 * when it is sent, and enters the log when its worker reports that start.
 */
export class RateLimiter {
  isPaused = false;
  private rate: Rate | undefined;
  /** The times at which recent attempts have started, the oldest first. */
  private log = new ArrayQueue<number>();
  private readonly state: DispatchState;

  constructor(state: DispatchState) {
    this.state = state;
    this.rate = state.options.rate;
  }

  /** Number of attempts that may be sent now. */
  get startsAllowed(): number {
    const { rate, log, state } = this;
    if (this.isPaused) return 0;
    if (!rate) return Infinity;
    // Forget the starts that have left the window. Attempts that were sent but have not started count as well.
    while (this.nextExpiry <= state.round.now) log.take();
    const reserved = sumOf(state.workers.all, ({ unstarted }) => unstarted.size);
    return Math.max(0, rate.limit - log.size - reserved);
  }

  /** Whether a task would start now if there were a worker for it. */
  get admitsTask(): boolean {
    return this.state.streams.ready.size > 0 && this.startsAllowed > 0;
  }

  /** When the oldest attempt leaves the window, so that another may start. */
  get nextExpiry(): number {
    return this.rate && !this.isPaused ? (this.log.peek() ?? Infinity) + this.rate.interval : Infinity;
  }

  setPaused(isPaused: boolean): void {
    this.isPaused = isPaused;
  }

  setRate(rate: Rate | undefined): void {
    const { state } = this;
    // Without a rate, tasks may have been sent ahead to wait in the workers. They would start regardless of the new
    // rate, so they are taken back.
    if (rate && !this.rate) {
      for (const worker of state.workers.all) revoke(state, worker, worker.load);
    }
    if (!rate) this.log = new ArrayQueue();
    this.rate = rate;
  }

  /** Whether the attempts of a stream count against the rate of the pool or of their key. */
  appliesTo({ config }: TaskStream): boolean {
    return (this.rate ?? config.queue.keyRules?.rate) !== undefined;
  }

  /** Counts all attempts of a worker that is gone as started, because their reports may have been lost with it. */
  onWorkerGone(worker: WorkerLeases): void {
    for (const lease of worker.unstarted.keys()) this.onStarted(worker, lease);
  }

  /** Counts finished attempts as started, because an outcome in shared memory can overtake the report of its start. */
  onOutcomes(worker: WorkerLeases, { leases, values }: OutcomesFrame): void {
    if (worker.unstarted.size > 0) {
      // Find the highest lease of the frame. A single number is the first of consecutive leases.
      this.onStarted(worker, typeof leases === 'number' ? leases + values.length - 1 : Math.max(...leases));
    }
  }

  /** Counts the attempts up to the lease `last` against the rates. A worker starts its tasks in order. */
  onStarted(worker: WorkerLeases, last: LeaseId): void {
    const { state } = this;
    for (const [lease, task] of worker.unstarted) {
      if (lease > last) return;
      worker.onStarted(lease);
      if (this.rate) this.log.push(state.round.now);
      // The queue keeps the rate of the task's key. If the task was cancelled, its stream may have closed already.
      const stream = state.streams.get(task.streamId);
      if (stream) state.streams.touch(stream).queue.confirmStart?.(task, state.round.now);
    }
  }
}
