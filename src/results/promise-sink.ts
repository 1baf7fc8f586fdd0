import type { Marks, Task } from '../base/contract/task.js';
import type { TransferList } from '../base/contract/transfer-list.js';
import type { ResultSink } from './result-sink.js';

/** One `run()` call: its promise and its options. */
export interface Call {
  resolve(value: unknown): void;
  reject(error: unknown): void;
  /** Name of its solver, if the workers have named solvers. */
  readonly solver?: string | undefined;
  /** Set if the call has a key or a priority. */
  readonly marks?: Marks | undefined;
  /** Milliseconds until its task is queued. */
  readonly delay?: number | undefined;
  /** Receives what its task reports. May throw. */
  readonly progress?: ((value: unknown) => void) | undefined;
  /** Cancels the call when it is aborted. */
  readonly signal: AbortSignal | undefined;
  /** Objects that are transferred to the worker with the task. */
  readonly transfer: TransferList | undefined;
  /** Milliseconds that an attempt may run. */
  readonly timeout: number | undefined;
  /** Number of workers that may be lost under its task. Default: that of the feed. */
  readonly maxAttempts?: number | undefined;
  /** Returns the milliseconds until the next attempt, or undefined if there is none. May throw. */
  retryAfter(task: Task, thrown: unknown): number | undefined;
}

/** Settles the promise of each `run()` call with the outcome of its task. */
export interface PromiseSink extends ResultSink {
  /** Registers the call whose task will have this index in the feed. */
  expect(index: number, call: Call): void;
  /** Passes a report on to a call. Throws what its listener throws. */
  report(index: number, value: unknown): void;
  /** Asks the retry rule of the call. If the rule throws, the call is rejected with that error. */
  retryAfter(task: Task, thrown: unknown): number | undefined;
  readonly pending: number;
}

/**
 * Number of calls that are rejected in one turn if many are cancelled together: their callers have work to do as well.
 */
const REJECTIONS_PER_TURN = 2000;

export interface CallSinkConfig {
  /** Runs `work` in a turn of its own. */
  later(work: () => void): void;
  /** Called after the last call was rejected whose rejection had to wait for a later turn. */
  told(): void;
}

export function promiseSink({ later, told }: CallSinkConfig): PromiseSink {
  const calls = new Map<number, Call>();
  const settle = (task: Task): Call | undefined => {
    const call = calls.get(task.index);
    calls.delete(task.index);
    return call;
  };
  return {
    timed: false,
    expect(index, call) {
      calls.set(index, call);
    },
    report: (index, value) => calls.get(index)?.progress?.(value),
    retryAfter(task, thrown) {
      try {
        return calls.get(task.index)?.retryAfter(task, thrown);
      } catch (error) {
        settle(task)?.reject(error);
        return undefined;
      }
    },
    get pending() {
      return calls.size;
    },
    deliver(_worker, tasks, values) {
      for (let at = 0; at < tasks.length; at++) settle(tasks[at] as Task)?.resolve(values[at]);
      return values.length;
    },
    // Workers are told that each task has one result, so no parts arrive.
    parts: (_worker, _task, values) => values.length,
    ended: () => undefined,
    fail: (task, last) => settle(task)?.reject(last.error),
    cancel(tasks, reason) {
      const rejectFrom = (from: number): void => {
        const end = Math.min(from + REJECTIONS_PER_TURN, tasks.length);
        for (let at = from; at < end; at++) settle(tasks[at] as Task)?.reject(reason);
        if (end < tasks.length) later(() => rejectFrom(end));
        else if (from > 0) told();
      };
      rejectFrom(0);
    },
    over: () => undefined,
    mute: () => undefined,
  };
}
