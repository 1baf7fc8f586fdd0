import type { Outcome, OutcomeFacts } from '../contract/outcome.js';
import type { Task } from '../contract/task.js';
import type { PushOutput } from './push-output.js';
import type { InContext, ResultSink } from './result-sink.js';

type Failure = (Outcome<unknown, unknown> & { status: 'failed' })['error'];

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
      emit(
        tasks.map((task, i) => ({
          status: 'done',
          value: values[i],
          ...facts(task, task.attempts + 1, worker, typeof times === 'number' ? times : (times[i] as number)),
        })),
      ),
    // Workers are told that each task has one result, so no parts arrive.
    parts: (_worker, _task, values) => values.length,
    ended: () => undefined,
    fail(task, last) {
      emit([
        { status: 'failed', error: last.error as Failure, ...facts(task, task.attempts, last.workerId, last.ranMs) },
      ]);
    },
    cancel(tasks, reason) {
      emit(tasks.map((task) => ({ status: 'cancelled', reason, ...facts(task, task.attempts, undefined, 0) })));
    },
    over: () => output.events.drained(),
    mute() {
      muted = true;
    },
  };
}

function facts(task: Task, attempts: number, workerId: number | undefined, ranMs: number): OutcomeFacts<unknown> {
  const queuedMs = task.leasedAt === 0 ? 0 : task.leasedAt - task.queuedAt;
  return { task: task.value, index: task.index, attempts, workerId, queuedMs, ranMs };
}
