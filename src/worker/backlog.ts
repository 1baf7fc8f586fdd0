import { discard } from '#codec';
import type { TasksFrame } from '../base/protocol/worker-frames.js';
import type { LeaseId } from '../base/types/task.js';

/** A batch of tasks that the worker has received, and its position in it. Each task is identified by a lease id. */
export interface Batch {
  readonly frame: TasksFrame;
  /** Position of the next task to begin. */
  at: number;
  /** Position after the last task. It decreases when the worker gives tasks back. */
  end: number;
}

/** The batches that still have tasks to begin, in order of arrival. */
export class Backlog {
  private batches: Batch[] = [];
  /** The lowest lease that the next batch can have. */
  private nextLease = 0;

  /** The batch whose task at position `at` is next; undefined if no task waits. */
  get first(): Batch | undefined {
    return this.batches[0];
  }

  /** Adds a batch, unless it is a duplicate. */
  add(frame: TasksFrame): void {
    if (frame.first < this.nextLease) return;
    this.nextLease = frame.first + frame.values.length;
    this.batches.push(toBatch(frame));
  }

  /** Takes the next task out of the first batch, so that a large one can be freed while the others run. */
  take(): unknown {
    const batch = this.batches[0] as Batch;
    const { values } = batch.frame;
    const value = values[batch.at];
    values[batch.at++] = undefined;
    if (batch.at === batch.end) this.batches.shift();
    return value;
  }

  /** Drops the rest of the first batch. Returns its leases. */
  dropFirst(): LeaseId[] {
    const batch = this.batches.shift() as Batch;
    discard(batch.frame.values);
    return leasesOf(batch);
  }

  /** Removes up to `count` tasks to return to the pool, the last ones first. */
  returnTasks(count: number): LeaseId[] {
    const leases: LeaseId[] = [];
    for (const batch of [...this.batches].reverse()) {
      while (leases.length < count && batch.end > batch.at && !batch.frame.isTransferred)
        leases.push(batch.frame.first + --batch.end);
      discard(batch.frame.values.slice(batch.end));
    }
    this.batches = this.batches.filter(({ at, end }) => at < end);
    return leases;
  }

  /** Whether a lease waits here or in one of the `held` frames, which are added later. */
  awaits(lease: LeaseId, held: readonly TasksFrame[]): boolean {
    return [...this.batches, ...held.map(toBatch)].some(
      ({ frame: { first }, at, end }) => lease >= first + at && lease < first + end,
    );
  }

  /** All leases that wait here and in the `held` frames. */
  leases(held: readonly TasksFrame[]): LeaseId[] {
    return [...this.batches, ...held.map(toBatch)].flatMap(leasesOf);
  }

  clear(): void {
    this.batches = [];
  }
}

const toBatch = (frame: TasksFrame): Batch => ({ frame, at: 0, end: frame.values.length });

const leasesOf = ({ frame, at, end }: Batch): LeaseId[] =>
  Array.from({ length: end - at }, (_, i) => frame.first + at + i);
