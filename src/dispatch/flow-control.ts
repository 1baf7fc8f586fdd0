// Credit-based flow control for tasks that stream their results, because their solver returns a generator or an
// Observable.
//
// Such a task can produce results faster than the consumer takes them. It therefore needs one _credit_ for each result,
// which is a place that is reserved for it in the stream's result buffer. A task without credit is _paused_.
//
//   the task is sent           `initialCredit`              free places become credit
//   its results arrive         `onParts`                    credit becomes buffered results
//   the consumer takes them                                 their places are free again
//   its credit runs low        `creditDue`, `sendCredit`    free places become credit
//
// `ResultCapacity` counts the places, and this file decides who gets the free ones. There are two rules:
// - A place is left for each slot that is unused or has a paused task (`slotsWithoutCredit`). Otherwise a few tasks
//   could reserve the whole buffer, and leave the other workers idle.
// - With `ordered`, the _head_ (the first unsettled task) is served first, because all later results wait for it.
//
// While the pool has _spare_ workers (more than `size`), `SpareWorkers` decides when a paused task gets credit.

import { discard } from '#codec';
import type { PartsFrame } from '../base/protocol/frames.js';
import { decodeWith } from '../base/serialization/serializer.js';
import type { StreamingProgress, Task } from '../task.js';
import { sumOf } from '../utils/arithmetic.js';
import { failRunning } from './outcomes.js';
import type { SpareWorkers } from './spare-workers.js';
import type { DispatchState } from './state.js';
import { emitResults } from './task-lifecycle.js';
import type { TaskStream } from './task-stream.js';
import type { WorkerLeases } from './worker-leases.js';

/**
 * The least credit of a new batch, if its stream is known to stream results and has the capacity. A running task is low
 * on credit when it has at most half of this.
 */
const INITIAL_CREDIT = 16;

/**
 * The steps of a round for tasks that stream their results. The first stream brings this class to the dispatcher, so
 * that a page that only makes calls does not download it.
 */
export class FlowControl {
  /** The streams whose queued tasks went first when they last competed with running tasks for free places. */
  private readonly newTasksWentFirst = new WeakSet<TaskStream>();
  private readonly spares: SpareWorkers;
  private readonly state: DispatchState;

  constructor(state: DispatchState, spares: SpareWorkers) {
    this.state = state;
    this.spares = spares;
  }

  /**
   * Reserves credit for a batch that is about to be sent, and returns the credit of each of its tasks. The tasks
   * already count as in flight, so each holds one place. Returns 0 if the options allow only one result per task.
   */
  initialCredit(stream: TaskStream, tasks: readonly Task[]): number {
    const { results, config } = stream;
    // Note that queued tasks have had their turn. With spare workers, they take turns with the paused tasks.
    this.spares.onBatchSent();
    // Until a task of this stream has streamed its results, each is expected to need only the place that it holds.
    if (!results.isStreaming) return config.allowsStreaming ? 1 : 0;
    // All tasks of a batch get the same credit, so the head can use the places that are kept for it only if it is alone
    // in its batch.
    const isHeadAlone = results.isHead(tasks[0] as Task) && tasks.length === 1;
    const capacity = isHeadAlone ? results.freeForHead(1) : results.free;
    const surplus = capacity - results.slotsWithoutCredit;
    // Each task should get what recent tasks have needed (`creditPerTask`). A batch that would get little in total is
    // raised to `INITIAL_CREDIT`, but takes at most half of the surplus for that.
    const minForBatch = Math.min(INITIAL_CREDIT, 1 + surplus / 2);
    const wanted = Math.max(results.creditPerTask, minForBatch / tasks.length);
    // A task can have its own place and an equal part of the surplus. The batch must also fit the bytes of one slot.
    const maxByCount = 1 + surplus / tasks.length;
    const maxByBytes = results.perSlot / tasks.length;
    const credit = Math.max(1, Math.floor(Math.min(wanted, maxByCount, maxByBytes)));
    for (const task of tasks) {
      // A task that runs again keeps the two counts that span all its attempts. Its credit begins at 1, the place that
      // it holds, so that `reserve` adds only the rest.
      const { delivered = 0, earlierRetries = 0 } = task.streamed ?? {};
      task.streamed = { credit: 1, received: 0, delivered, earlierRetries, turn: 0 };
      results.reserve(task, credit);
    }
    return credit;
  }

  /**
   * Delivers a frame of streamed results. Each of its `runs` holds consecutive results of one task, of which the first
   * has the index `from`. A result that cannot be decoded or stored fails its task, after the results before it.
   */
  onParts(worker: WorkerLeases, { runs, bytes }: PartsFrame): void {
    const { state } = this;
    const bytesEach = bytes / sumOf(runs, ([, , values]) => values.length);
    for (const [lease, from, values] of runs) {
      const task = worker.find(lease);
      if (!task) {
        // The attempt is over, for example after a cancellation or a timeout, so its late results are dropped.
        discard(values);
        continue;
      }
      const { handlers } = state.streams.of(task);
      const results: unknown[] = [];
      let failure: { readonly cause: unknown } | undefined;
      try {
        // If a link delivers a frame twice, the results that have arrived before are skipped.
        const duplicates = Math.max(0, (task.streamed?.received ?? 0) - from);
        for (let at = duplicates; at < values.length; at++) {
          const result = decodeWith(state.serializer(), values[at]);
          // This throws if a journal cannot store the result. A streamed result comes without child tasks.
          handlers.prepare?.(task, result, undefined, 'part');
          results.push(result);
        }
      } catch (cause) {
        failure = { cause };
      }
      this.useCredit(task, results.length);
      if (results.length > 0) emitResults(state, task, results, bytesEach);
      if (failure) failRunning(state, worker, task, failure.cause);
    }
  }

  /** A task has given up the rest of its credit, because its results were larger than expected. */
  returnCredit(task: Task | undefined): void {
    if (task?.streamed) this.state.streams.touchOf(task).results.reserve(task, 0);
  }

  /**
   * Tops up the running tasks of a stream, before the round assigns its queued tasks. If queued tasks could use the
   * free places too, this is skipped every other time, so that neither kind can starve the other.
   */
  grantCreditBeforeNewTasks(stream: TaskStream): void {
    const isContended = stream.queue.ready > 0 && this.state.workers.hasFreeSlot && stream.results.free > 0;
    if (isContended) {
      if (!this.newTasksWentFirst.has(stream)) {
        this.newTasksWentFirst.add(stream);
        return;
      }
      this.newTasksWentFirst.delete(stream);
    }
    // With spare workers, `SpareWorkers.resumeBeforeQueue` has served the tasks whose turn it is.
    if (!this.state.workers.hasSpares) this.grantCredit(stream);
  }

  /** After queued tasks were assigned, gives the places that are still free to running tasks. */
  grantLeftoverCredit(): void {
    const { streams, workers } = this.state;
    // Only a running task that has sent results can need credit. `emitting` holds the streams that have such a task.
    if (streams.emitting.size === 0) return;
    if (workers.hasSpares) {
      // Not all tasks may compute at once, so they take turns.
      this.spares.resumePaused(this);
    } else {
      // Using credit or freeing a place marks a stream as `changed`, so no other stream can have credit to give out.
      for (const stream of streams.changed) {
        if (stream.results.isStreaming) this.grantCredit(stream);
      }
    }
    // A stream whose last places have become credit can no longer start a task.
    for (const stream of streams.changed) streams.ready.update(stream, workers);
  }

  /**
   * Returns how much credit to add to a running task now, or 0 if it has enough or too few places are free.
   *
   * @param reserved - number of free places that are not shared out, so that every slot can still get one
   */
  creditDue({ results }: TaskStream, task: Task, reserved: number = results.slotsWithoutCredit): number {
    const { credit } = task.streamed as StreamingProgress;
    if (credit > INITIAL_CREDIT / 2) return 0;
    const isHead = results.isHead(task);
    const capacity = isHead ? results.freeForHead(credit) : results.free;
    // The head is offered all places that are shared out, and any other task an equal part. Even if there are none, a
    // task is brought up to `minCredit`, as far as the buffer has the capacity.
    const minCredit = isHead ? results.headReserve : 1;
    const share = Math.ceil((capacity - reserved) / (isHead ? 1 : results.emitting.size));
    const wanted = Math.max(minCredit - credit, share);
    const count = Math.min(capacity, results.maxCredit - credit, wanted);
    // A grant must at least double the task's credit. Smaller ones would cost a message for nearly every result.
    return count >= credit ? count : 0;
  }

  /** Adds `count` to the credit of a running task, and tells its worker. */
  sendCredit(task: Task, count: number): void {
    const { results } = this.state.streams.of(task);
    const progress = task.streamed as StreamingProgress;
    // Even with a count of 0, this call removes a task that still has credit from the tasks that ask for more.
    results.reserve(task, progress.credit + count);
    if (count === 0) return;
    // With spare workers, the task now goes behind the others that wait for credit.
    this.spares.onCreditSent(progress);
    // The worker is sent a running total, so that a duplicated frame grants nothing twice.
    const until = progress.received + progress.credit;
    // In case results become larger, a grant also has a limit in bytes. It is doubled, so that results of the expected
    // size do not reach it.
    const bytes = 2 * results.bytesPerSlot;
    this.state.workers.get(task.worker)?.port.send({ type: 'credit', lease: task.lease, until, bytes });
  }

  /** Shares the free places of the result buffer among the tasks that run low on credit, beginning with the head. */
  private grantCredit(stream: TaskStream): void {
    const { results } = stream;
    const { head, slotsWithoutCredit } = results;
    if (head) this.sendCredit(head, this.creditDue(stream, head, slotsWithoutCredit));
    // These tasks have no credit, or have used some since they were last offered more.
    for (const task of results.asking) {
      if (results.free === 0) return;
      this.sendCredit(task, this.creditDue(stream, task, slotsWithoutCredit));
    }
  }

  /** Counts results that a task has sent, and deducts them from its credit. */
  private useCredit(task: Task, count: number): void {
    const stream = this.state.streams.touchOf(task);
    // A task has no record yet if it was sent before its stream was known to stream results. It had one credit.
    task.streamed ??= { credit: 1, received: 0, delivered: 0, earlierRetries: 0, turn: 0 };
    task.streamed.received += count;
    task.streamed.delivered += count;
    // With `retry.resetOnSuccess`, a new result restarts the retry count: `nextRetryCount` subtracts this number. An
    // attempt that ended with a lost worker or a `RetryAfterError` has not used a retry.
    if (count > 0) task.streamed.earlierRetries = task.attempts - task.losses - task.backoffs;
    stream.results.onEmitted(task, count);
    this.state.streams.updateEmitting(stream);
  }
}
