import { ArrayQueue } from '../collections/array-queue.js';
import type { Task } from '../contract/task.js';
import { isThenable } from '../interop/is-thenable.js';
import type { InContext, ResultSink, SinkEvents, ValueOutput } from './result-sink.js';

export interface Processing {
  process(result: unknown, task: unknown): unknown;
  /** Maximum number of calls that are running at a time. */
  readonly concurrency: number;
  /** Whether the processed values are emitted in the order in which their calls were started. */
  readonly ordered: boolean;
}

/** A call that is still running, or whose value waits for its turn. */
interface ProcessCall {
  processed: unknown;
  isDone: boolean;
}

/**
 * Passes results through `processResult`, in the order in which they came, and emits what it returns. Results that wait
 * for it count against `resultCapacity`, and so do values that wait for their turn after it. A slow function therefore
 * slows down the dispatch.
 */
export function processingSink(
  { process, concurrency, ordered }: Processing,
  inner: ResultSink,
  output: ValueOutput,
  inContext: InContext,
  events: SinkEvents,
): ResultSink {
  const backlog = new ArrayQueue<{ readonly task: Task; readonly value: unknown }>();
  /** Calls in the order in which they were started; used only if `ordered`. */
  const callsInOrder = new ArrayQueue<ProcessCall>();
  let running = 0;
  let working = false;
  let muted = false;
  let takesResults = true;
  let isOver = false;
  let taken = 0;

  const emit = (processed: unknown): void => {
    if (!muted) taken += output.closed ? 1 : output.emit(processed);
  };
  /** Emits the values whose turn has come. */
  const emitInTurn = (): void => {
    while (callsInOrder.peek()?.isDone) emit(callsInOrder.take().processed);
  };
  const begin = (task: Task, value: unknown): void => {
    const processed = process(value, task.value);
    if (isThenable(processed)) {
      const call: ProcessCall = { processed: undefined, isDone: false };
      running++;
      if (ordered) callsInOrder.push(call);
      Promise.resolve(processed).then((value) => finish(call, value), processFailed);
    } else if (callsInOrder.size > 0) callsInOrder.push({ processed, isDone: true });
    else emit(processed);
  };
  /** Processes the backlog. Synchronous results are handled in a loop, without a promise for each. */
  const work = (): void => {
    // If the loop is running already, it also handles results that arrive meanwhile.
    if (working) return;
    working = true;
    try {
      while (backlog.size > 0 && running < concurrency && !muted) {
        const { task, value } = backlog.take();
        begin(task, value);
      }
    } catch (error) {
      events.fatal(error);
    } finally {
      working = false;
    }
  };
  /** Processes the backlog as far as possible. Returns how many results were taken. */
  const processBacklog = (): number => {
    if (working || running >= concurrency) return 0;
    inContext(work);
    const count = taken;
    taken = 0;
    return count;
  };
  const finish = (call: ProcessCall, processed: unknown): void => {
    running--;
    inContext(() => {
      if (ordered) {
        call.processed = processed;
        call.isDone = true;
        emitInTurn();
      } else emit(processed);
      work();
    });
    const count = taken;
    taken = 0;
    if (count > 0) events.consumed(count);
    reportIfDrained();
  };
  const processFailed = (error: unknown): void => {
    running--;
    events.fatal(error);
    reportIfDrained();
  };
  const reportIfDrained = (): void => {
    // After `mute`, do not wait for running calls: their values are not needed, and one may never return.
    if (isOver && (running === 0 || muted) && backlog.size === 0) events.drained();
  };
  return {
    timed: false,
    deliver(_worker, tasks, values) {
      if (!takesResults) return values.length;
      for (const [i, task] of tasks.entries()) backlog.push({ task, value: values[i] });
      return processBacklog();
    },
    parts(_worker, task, values) {
      if (!takesResults) return values.length;
      for (const value of values) backlog.push({ task, value });
      return processBacklog();
    },
    ended: inner.ended,
    fail: inner.fail,
    cancel: inner.cancel,
    over() {
      isOver = true;
      reportIfDrained();
    },
    mute(keepsEarlier) {
      takesResults = false;
      inner.mute();
      if (keepsEarlier) return;
      muted = true;
      backlog.clear();
      callsInOrder.clear();
      // Report it in a microtask: the caller of `mute` still has to cancel the feed with its reason.
      if (isOver) queueMicrotask(reportIfDrained);
    },
  };
}
