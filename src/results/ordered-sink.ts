import { RangeSet } from '../base/collections/range-set.js';
import type { Task, WorkerId } from '../base/contract/task.js';
import { timeAt } from './delivery.js';
import type { ResultSink, SinkEvents } from './result-sink.js';

/** The only result of a task. */
interface Held {
  readonly worker: WorkerId;
  readonly task: Task;
  readonly value: unknown;
  readonly ranMs: number;
}

/** Results of a task that gives several, or none. */
interface HeldParts {
  readonly worker: WorkerId;
  readonly task: Task;
  readonly parts: unknown[];
  /** No more results will come. */
  isOver: boolean;
  /** Reports how the task has ended, if that waits for its turn. */
  tell?: () => void;
}

/**
 * Passes results on in the order of `seq`, all results of a task before those of the next.
 *
 * An early result is held until all tasks before its own are settled. It counts as not taken until then, so
 * `resultCapacity` limits the number of held results. With `endsInTurn`, failed and cancelled tasks wait likewise.
 * Without it they are reported at once, because a failure then ends the stream.
 */
export function orderedSink(
  inner: ResultSink,
  events: Pick<SinkEvents, 'consumed' | 'waiting'>,
  endsInTurn = false,
): ResultSink {
  /** Held results by `seq`. */
  const held = new Map<number, Held | HeldParts>();
  const skipped = new RangeSet();
  /** `seq` of the task whose results are next. */
  let nextSeq = 0;
  let muted = false;

  /**
   * Delivers all results that are next in order, in as few batches as the workers allow. Returns how many were taken.
   */
  const flush = (): number => {
    let taken = 0;
    let told = 0;
    while (!muted) {
      nextSeq = skipped.takeRangeFrom(nextSeq);
      const next = held.get(nextSeq);
      if (!next) break;
      if (!('parts' in next)) {
        taken += deliverRun(next);
        continue;
      }
      held.delete(nextSeq);
      if (next.isOver) nextSeq++;
      if (next.parts.length > 0) taken += inner.parts(next.worker, next.task, next.parts);
      if (next.tell) told++;
      next.tell?.();
      // Later results of this task are passed on at once.
      if (!next.isOver) break;
    }
    if (told > 0) events.waiting(-told);
    return taken;
  };
  /** Delivers consecutive results of the same worker as one batch. */
  const deliverRun = (first: Held): number => {
    const run: Held[] = [];
    for (let next: Held | HeldParts | undefined = first; next && !('parts' in next); next = held.get(nextSeq)) {
      if (next.worker !== first.worker) break;
      held.delete(nextSeq);
      run.push(next);
      nextSeq = skipped.takeRangeFrom(nextSeq + 1);
    }
    return inner.deliver(
      first.worker,
      run.map(({ task }) => task),
      run.map(({ value }) => value),
      run.map(({ ranMs }) => ranMs),
    );
  };
  /** Records that tasks have ended without a last result. */
  const end = (tasks: readonly Task[], tell: (tasks: readonly Task[]) => void): void => {
    if (!endsInTurn || muted) tell(tasks);
    if (muted) return;
    for (const task of tasks) {
      const before = held.get(task.seq) as HeldParts | undefined;
      if (endsInTurn)
        held.set(task.seq, { worker: 0, task, parts: [], ...before, isOver: true, tell: () => tell([task]) });
      else if (before) before.isOver = true;
      else skipped.add(task.seq);
    }
    if (endsInTurn) events.waiting(tasks.length);
    const taken = flush();
    if (taken > 0) events.consumed(taken);
  };
  return {
    timed: inner.timed,
    deliver(worker, tasks, values, times) {
      if (muted) return inner.deliver(worker, tasks, values, times);
      nextSeq = skipped.takeRangeFrom(nextSeq);
      if (held.size === 0 && tasks.every(({ seq }, i) => seq === nextSeq + i)) {
        nextSeq += tasks.length;
        // Nothing is held, so no later result waits for this batch.
        return inner.deliver(worker, tasks, values, times);
      }
      for (const [i, task] of tasks.entries()) {
        const ranMs = timeAt(times, i);
        const before = held.get(task.seq);
        if (before && 'parts' in before) {
          // An earlier attempt gave several results.
          before.parts.push(values[i]);
          before.isOver = true;
          if (endsInTurn) {
            before.tell = () => inner.ended(task);
            events.waiting(1);
          }
        } else held.set(task.seq, { worker, task, value: values[i], ranMs });
      }
      return flush();
    },
    parts(worker, task, values) {
      if (muted) return values.length;
      nextSeq = skipped.takeRangeFrom(nextSeq);
      if (task.seq === nextSeq) return inner.parts(worker, task, values);
      const before = held.get(task.seq) as HeldParts | undefined;
      if (before) before.parts.push(...values);
      else held.set(task.seq, { worker, task, parts: [...values], isOver: false });
      return 0;
    },
    ended: (task) => end([task], () => inner.ended(task)),
    fail: (task, last, taken) => end([task], () => inner.fail(task, last, taken)),
    cancel: (tasks, reason) => end(tasks, (some) => inner.cancel(some, reason)),
    drop: inner.drop,
    giveUp: inner.giveUp,
    over: () => inner.over(),
    mute(keepsEarlier, reason) {
      muted = true;
      const settled = [...held.values()].filter((each) => !('parts' in each) || each.isOver).map(({ task }) => task);
      held.clear();
      inner.mute(keepsEarlier, reason);
      if (endsInTurn) inner.cancel(settled, reason);
    },
  };
}
