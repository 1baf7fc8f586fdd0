import type { NextObserver } from 'rxjs';
import type { DeadLetter, FailedAttempt } from '../contract/outcome.js';
import type { Task } from '../contract/task.js';
import type { InContext, ResultSink, SinkEvents, ValueOutput } from './result-sink.js';

/** Emits results as bare values, as they come. */
export function valueSink(
  output: ValueOutput,
  inContext: InContext,
  deadLetters: NextObserver<DeadLetter<unknown>> | undefined,
  events: SinkEvents,
): ResultSink {
  let muted = false;
  const emit = (values: readonly unknown[]): number => {
    let taken = 0;
    inContext(() => {
      // The consumer may leave between two values of a batch.
      for (let at = 0; at < values.length && !muted && !output.closed; at++) taken += output.emit(values[at]);
    });
    return muted || output.closed ? values.length : taken;
  };
  return {
    timed: false,
    deliver: (_worker, _tasks, values) => emit(values),
    parts: (_worker, _task, values) => emit(values),
    ended: () => undefined,
    fail(task, last) {
      if (muted) return;
      if (!deadLetters) return events.failed(last.error);
      try {
        inContext(() => emitDeadLetter(deadLetters, task, last));
      } catch (error) {
        events.failed(error);
      }
    },
    cancel: () => undefined,
    over: () => events.drained(),
    mute() {
      muted = true;
    },
  };
}

/** Gives a failed task to the user's observer. @throws what the observer throws */
function emitDeadLetter(letters: NextObserver<DeadLetter<unknown>>, task: Task, last: FailedAttempt): void {
  letters.next({
    task: task.value,
    index: task.index,
    error: last.error,
    attempts: task.attempts,
    history: task.history ?? [last],
  });
}
