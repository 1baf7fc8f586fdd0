import type { NextObserver } from 'rxjs';
import type { DeadLetter, FailedAttempt } from '../base/contract/outcome.js';
import type { SolveOptions } from '../base/contract/pool-options.js';
import { CallQueue } from './call-queue.js';
import { type Delivery, delivery, timeAt } from './delivery.js';
import { OutcomeHook } from './outcome-hook.js';
import type { InContext, ResultSink, SinkEvents, ValueOutput } from './result-sink.js';

type Options = SolveOptions<unknown, unknown>;

export interface Processing {
  readonly processResult: Options['processResult'];
  readonly deadLetters: NextObserver<DeadLetter<unknown>> | undefined;
  readonly onOutcome: Options['onOutcome'];
  readonly processConcurrency: number;
  readonly ordered: boolean;
}

/**
 * Passes results to `processResult` and failed tasks to `deadLetters`, then both to `onOutcome`, and awaits each call.
 * Results that wait count against `resultCapacity`, and other outcomes against `queueCapacity`. A slow function
 * therefore slows down the dispatch. `inner` gets what none of these functions takes.
 */
export function processingSink(
  { processResult, deadLetters, onOutcome, processConcurrency, ordered }: Processing,
  inner: ResultSink,
  output: ValueOutput,
  inContext: InContext,
  events: SinkEvents,
): ResultSink {
  /** Set once no further outcome is processed. Those that wait still are, until `muted` is set. */
  let closed: Delivery['cancelled'];
  let muted: Delivery['cancelled'];
  let isOver = false;
  /** Results, and other outcomes, that are through and not reported to the pool yet. */
  let taken = 0;
  let through = 0;

  const process = (each: Delivery): unknown => {
    const { task, kind, value } = each;
    each.cancelled ??= muted;
    each.isHandled = !each.cancelled && kind !== 'end' && !!(kind === 'failure' ? deadLetters : processResult);
    if (!each.isHandled) return undefined;
    if (kind !== 'failure') return processResult?.(value, task.value);
    const { index, attempts, history = [value as FailedAttempt] } = task;
    return deadLetters?.next({ task: task.value, index, error: (value as FailedAttempt).error, attempts, history });
  };
  const threw = (each: Delivery, error: unknown): void => {
    each.cancelled = { reason: error };
    // Without an order, the results that wait are no later than the failure.
    if (each.kind === 'failure' && !ordered) events.failed(error);
    else fail(error, undefined);
  };
  const processed = (each: Delivery, returned: unknown): void => {
    if (each.isHandled) each.processed = returned;
    if (hook) hook.push(each);
    else done(each);
  };
  const done = (each: Delivery): void => {
    const isWanted = !each.cancelled && !muted && !output.closed;
    if (each.kind === 'result' || each.kind === 'part') taken += isWanted ? output.emit(each.processed) : 1;
    else {
      through++;
      if (isWanted) each.taken?.();
    }
  };
  const fail = (error: unknown, about: Delivery | undefined): boolean => {
    if (muted || (closed && about?.cancelled)) return false;
    mute(false, error);
    events.fatal(error);
    return true;
  };
  /** Runs `work` in the context of the consumer. Returns how many results were taken. */
  const run = (work: () => void): number => {
    inContext(work);
    const [count, others] = [taken, through];
    taken = through = 0;
    if (others > 0) events.waiting(-others);
    return count;
  };
  const resume = (work: () => void): void => {
    const count = run(work);
    if (count > 0) events.consumed(count);
    reportIfDrained();
  };
  const reportIfDrained = (): void => {
    // After `mute`, the values of running calls are not needed, and one may never return.
    if (!isOver || !(hook ? hook.isIdle : muted || (calls.isIdle && letters.isIdle))) return;
    isOver = false;
    events.drained();
  };
  const mute = (keepsEarlier?: boolean, reason?: unknown): void => {
    closed ??= { reason };
    inner.mute();
    if (keepsEarlier || muted) return;
    muted = { reason };
    // What waits is cancelled now, and need not wait for the calls that run.
    calls.concurrency = letters.concurrency = Infinity;
    // In a microtask: the caller of `mute` still has to cancel the feed with its reason.
    queueMicrotask(() => resume(work));
  };
  const push = (each: Delivery): void => {
    each.cancelled ??= closed;
    if (hook) inContext(() => hook.expect(each));
    const followsParts = hook && each.task.several;
    (each.kind === 'failure' && !followsParts ? letters : calls).push(each);
  };
  const pushEnd = (each: Delivery): void => {
    events.waiting(1);
    push(each);
  };
  const work = (): void => {
    letters.work();
    calls.work();
  };
  const workNow = (): number => {
    const count = calls.canWork ? run(work) : 0;
    // A callback may have ended the stream. The caller must record the taken results before that is reported.
    if (isOver) queueMicrotask(reportIfDrained);
    return count;
  };

  const newQueue = () => new CallQueue({ call: process, threw, done: processed, resume }, processConcurrency, ordered);
  const calls = newQueue();
  // Without an order, failed tasks do not wait for `processResult`.
  const letters = ordered ? calls : newQueue();
  const hook =
    onOutcome && new OutcomeHook(onOutcome, { done, resume, fail, muted: () => muted }, processConcurrency, ordered);
  const passesResults = !processResult && !hook && !ordered;

  return {
    timed: hook !== undefined,
    deliver(worker, tasks, values, times) {
      if (passesResults || (closed && !hook)) return inner.deliver(worker, tasks, values, times);
      for (const [at, task] of tasks.entries()) push(delivery(task, 'result', values[at], worker, timeAt(times, at)));
      return workNow();
    },
    parts(worker, task, values) {
      if (passesResults || (closed && !hook)) return inner.parts(worker, task, values);
      // The end of a task must not overtake its results.
      if (hook) calls.keepsOrder = true;
      for (const value of values) push(delivery(task, 'part', value, worker, 0));
      return workNow();
    },
    ended(task) {
      if (!hook) return;
      pushEnd(delivery(task, 'end', undefined, task.worker, 0));
      resume(work);
    },
    fail(task, last, whenTaken) {
      if (!deadLetters && !hook) return inner.fail(task, last);
      pushEnd(Object.assign(delivery(task, 'failure', last, last.workerId, last.ranMs), { taken: whenTaken }));
      resume(work);
    },
    cancel(tasks, reason) {
      if (!hook) return inner.cancel(tasks, reason);
      for (const task of tasks)
        pushEnd(Object.assign(delivery(task, 'end', undefined, undefined, 0), { cancelled: { reason } }));
      resume(work);
    },
    drop: hook && ((values, reason) => resume(() => hook.drop(values, reason))),
    giveUp: hook && ((reason) => resume(() => hook.giveUp(reason))),
    over() {
      isOver = true;
      reportIfDrained();
    },
    mute,
  };
}
