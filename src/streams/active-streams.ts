// The registry of the open streams of a pool.

import { SERVER } from '#server';
import type { EarlyEnd } from '../protocol/frames.js';
import type { ResumeCounts } from '../scheduler/types.js';
import type { StreamId } from '../task.js';
import type { Stream, StreamPool } from './stream.js';

/** The streams of a pool that have not ended. */
export class ActiveStreams {
  private readonly byId = new Map<StreamId, Stream>();
  private readonly pool: Pick<StreamPool, 'dispatcher' | 'checkSolver' | 'changed'>;
  /** Id 0 belongs to the `run()` calls of the default solver. */
  private nextId: StreamId = 1;
  private droppedByEnded = 0;
  /** The key `undefined` holds the sum over all solvers. */
  private readonly resumedByEnded = new Map<string | undefined, ResumeCounts>();
  private opening = 0;

  constructor(pool: ActiveStreams['pool']) {
    this.pool = pool;
  }

  get size(): number {
    return this.byId.size;
  }

  /** Whether a stream that the dispatcher does not know yet may bring tasks, because it is being opened. */
  get expectsStream(): boolean {
    return this.opening > 0;
  }

  /** Number of values of all schedulers so far that never became tasks. */
  get dropped(): number {
    return this.snapshot().reduce((sum, { dropped }) => sum + dropped, this.droppedByEnded);
  }

  /** What the journals of the streams so far have taken over from earlier runs: those of one solver, or all. */
  resumed(solver?: string): ResumeCounts {
    if (!SERVER) return NOT_RESUMED;
    return this.snapshot()
      .filter(({ definition }) => solver === undefined || definition.options.solver === solver)
      .reduce(addResumed, this.resumedByEnded.get(solver) ?? NOT_RESUMED);
  }

  /** Number of results that wait because their Observable is paused. */
  get unconsumed(): number {
    return this.snapshot().reduce((sum, { outlet }) => sum + (outlet?.waiting?.size ?? 0), 0);
  }

  /** Describes what the streams wait for, apart from their tasks. */
  get awaited(): string[] {
    return this.snapshot().flatMap((stream) => stream.awaited ?? []);
  }

  /** Whether a graceful shutdown waits for the pipe before any of the streams. */
  get awaitsInput(): boolean {
    return this.snapshot().some((stream) => stream.awaitsInput);
  }

  /** Returns the number of tasks that a stream will still pull after the first `pulled`, if it is known. */
  tasksToCome(id: StreamId, pulled: number): number | undefined {
    const stream = this.byId.get(id);
    const announced = stream?.definition.count();
    if (announced === undefined) return undefined;
    const { skipped, enqueuedEarlier } = stream?.resumed ?? NOT_RESUMED;
    const left = announced + enqueuedEarlier - skipped - pulled;
    // If the numbers do not add up, the journal has outcomes of other tasks.
    return left < 0 && skipped > 0 ? undefined : Math.max(left, 0);
  }

  newId(): StreamId {
    return this.nextId++;
  }

  /** The caller creates the stream, so that a page that only makes calls does not download its code. */
  open(stream: Stream): Stream {
    // Register it first, because its scheduler may close the pool as soon as it starts.
    this.byId.set(stream.id, stream);
    this.opening++;
    try {
      stream.open();
    } finally {
      this.opening--;
    }
    this.pool.changed();
    return stream;
  }

  remove(stream: Stream): void {
    this.byId.delete(stream.id);
    this.droppedByEnded += stream.dropped;
    if (SERVER && stream.resumed)
      for (const solver of new Set([undefined, stream.definition.options.solver]))
        this.resumedByEnded.set(solver, addResumed(this.resumedByEnded.get(solver) ?? NOT_RESUMED, stream));
    this.pool.changed();
  }

  drain(early: EarlyEnd): void {
    for (const stream of this.snapshot()) stream.drain(early);
  }

  cancel(reason: unknown): void {
    for (const stream of this.snapshot()) stream.cancel(reason);
  }

  markAborted(reason: unknown): void {
    for (const stream of this.snapshot()) stream.markAborted(reason);
  }

  /** Cancels the streams whose tasks wait for a worker. */
  cancelWaiting(reason: unknown): void {
    const { streams } = this.pool.dispatcher;
    for (const stream of this.snapshot()) if (streams.get(stream.id)?.queue.size) stream.cancel(reason);
  }

  /** Cancels the streams that ask for a solver that the workers have turned out to lack. */
  checkSolvers(): void {
    for (const stream of this.snapshot()) {
      const rejection = this.pool.checkSolver(stream.definition.options.solver);
      if (rejection) stream.cancel(rejection.error);
    }
  }

  /** Ending a stream may open another, as with `retry()`, so a loop over the map itself might never end. */
  private snapshot(): Stream[] {
    return [...this.byId.values()];
  }
}

export const NOT_RESUMED: ResumeCounts = { skipped: 0, skippedFailures: 0, replayed: 0, enqueuedEarlier: 0 };

function addResumed(sum: ResumeCounts, { resumed }: Stream): ResumeCounts {
  if (!resumed) return sum;
  const added = { ...sum };
  for (const name of Object.keys(sum) as (keyof ResumeCounts)[]) added[name] += resumed[name];
  return added;
}
