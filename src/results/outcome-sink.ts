import type { Outcome } from '../base/contract/outcome.js';
import { cancelledOutcome, doneOutcome, failedOutcome, timeAt } from './delivery.js';
import type { PushOutput } from './push-output.js';
import type { InContext, ResultSink } from './result-sink.js';

/** Emits the outcome of every task with its facts, including failed and cancelled tasks. */
export function outcomeSink(output: PushOutput, inContext: InContext): ResultSink {
  let muted = false;
  /** Returns how many results the consumer has taken. */
  const emit = (outcomes: readonly Outcome<unknown, unknown>[]): number => {
    let taken = 0;
    inContext(() => {
      for (const outcome of outcomes) {
        if (muted || output.closed) taken++;
        else if (outcome.status === 'done') taken += output.emit(outcome);
        else output.emitExtra(outcome);
      }
    });
    return taken;
  };
  return {
    timed: true,
    deliver: (worker, tasks, values, times) =>
      emit(tasks.map((task, at) => doneOutcome(task, values[at], worker, timeAt(times, at)))),
    // Workers are told that each task has one result, so no parts arrive.
    parts: (_worker, _task, values) => values.length,
    ended: () => undefined,
    fail: (task, last) => void emit([failedOutcome(task, last)]),
    cancel: (tasks, reason) => void emit(tasks.map((task) => cancelledOutcome(task, reason))),
    over: () => output.events.drained(),
    mute() {
      muted = true;
    },
  };
}
