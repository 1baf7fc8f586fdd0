import type { KeyAndPriority, LeaseId, Task } from '../base/contract/task.js';
import type { PoolSerializer } from '../base/interop/threads-js-serializers.js';
import { decodeWith } from '../base/serialization/serializer.js';
import { decodeError, restMsOf } from '../base/wire/decode-error.js';
import { encodeError } from '../base/wire/encode-error.js';
import type { EncodedError, OutcomesFrame } from '../base/wire/worker-frames.js';
import type { BrokenRule, Children, FailedAnswer, PlanEvent } from './plan/model/events-and-commands.js';
import { taskOf } from './plan/model/leases.js';
import type { WorkerView } from './plan/model/view.js';
import { taskError } from './task-errors.js';

/** The user's options that are needed to decode an answer. They may throw. */
export interface AnswerRules {
  retryAfter(task: Task, thrown: unknown): number | undefined;
  isInDoubt(task: Task): boolean;
  marks(parent: Task, values: readonly unknown[]): readonly KeyAndPriority[] | undefined;
  /** Returns the error of a task whose outcome its sink cannot take. Absent until a sink has `check`. */
  refusal?(task: Task, result: unknown, children: readonly unknown[] | undefined, isPart: boolean): Error | undefined;
}

/**
 * Converts an answer frame into an event. If a lease is gone its answer is late, and the user's options are not called.
 */
export function decodeAnswer(
  worker: WorkerView,
  frame: OutcomesFrame,
  rules: AnswerRules,
  at: number,
): PlanEvent & { type: 'answered' } {
  const { leases, values, ranMs, times } = frame;
  const taskAt = (position: number): Task | undefined =>
    taskOf(worker, typeof leases === 'number' ? leases + position : (leases[position] as LeaseId));
  let broken: BrokenRule[] | undefined;
  const ask = <A>(position: number, rule: () => A): A | undefined => {
    try {
      return rule();
    } catch (thrown) {
      broken ??= [];
      broken.push({ position, thrown });
      return undefined;
    }
  };
  const failure = (position: number): FailedAnswer | [] => {
    const task = taskAt(position);
    if (!task) return [];
    const cause = decodeError(values[position] as EncodedError);
    const restMs = restMsOf(values[position] as EncodedError);
    const retryAfterMs = restMs === undefined ? ask(position, () => rules.retryAfter(task, cause)) : undefined;
    const isExcused = (values[position] as EncodedError)[0]?.isExcused;
    return {
      position,
      error: taskError(task, cause),
      retryAfterMs,
      restMs,
      isExcused,
      isInDoubt: rules.isInDoubt(task),
    };
  };
  const children = ([position, childValues]: readonly [number, readonly unknown[]]): Children => {
    const parent = taskAt(position);
    return [position, childValues, parent && ask(position, () => rules.marks(parent, childValues))];
  };
  let failures = frame.failed?.flatMap(failure);
  let families: Iterable<readonly [number, readonly unknown[]]> | undefined = frame.children;
  if (rules.refusal) {
    const failed = frame.failed && new Set(frame.failed);
    const kept = frame.children && new Map(frame.children);
    families = kept;
    for (let position = 0; position < values.length; position++) {
      const task = failed?.has(position) ? undefined : taskAt(position);
      const error = task && rules.refusal(task, values[position], kept?.get(position), false);
      if (!error) continue;
      failures ??= [];
      failures.push({ position, error, retryAfterMs: undefined });
      kept?.delete(position);
    }
  }
  return {
    type: 'answered',
    worker: worker.id,
    leases,
    values,
    failures,
    ended: frame.ended,
    children: families && Array.from(families, children),
    broken,
    ranMs,
    times,
    at,
  };
}

/** Decodes the results and the child tasks of a frame. If the serializer throws, that task has failed. */
export function decodeValues(frame: OutcomesFrame, serializer: PoolSerializer): OutcomesFrame {
  const decode = (data: unknown): unknown => decodeWith(serializer, data);
  const failed = new Set(frame.failed);
  const children = new Map(frame.children);
  // threads.js throws what its serializer has made of an error.
  const thrown = (error: EncodedError): EncodedError =>
    error.map((part, at) => (at === 0 && part.kind === 'value' ? { ...part, value: decode(part.value) } : part));
  const values = frame.values.map((data, at) => {
    try {
      if (failed.has(at)) return serializer.isThreadsJs ? thrown(data as EncodedError) : data;
      const born = children.get(at);
      if (born) children.set(at, born.map(decode));
      return decode(data);
    } catch (error) {
      failed.add(at);
      children.delete(at);
      return encodeError(error);
    }
  });
  const positions = failed.size > 0 ? [...failed].sort((a, b) => a - b) : undefined;
  return { ...frame, values, failed: positions, children: frame.children && [...children] };
}
