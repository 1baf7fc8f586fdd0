import type { Marks } from '../../base/contract/task.js';
import { NO_KEY } from '../../base/task-marks.js';
import { type CheckedWindow, refuseWithWindow } from '../options/window-option-rules.js';
import type { Intake } from '../pool-types.js';
import { callInContext } from '../streams/feed-request.js';

/** Adds what `window.by` says to the marks of all tasks that enter a pool. */
export function windowIntake(options: CheckedWindow): Intake {
  const { by } = options;
  const grouped = (group: unknown, marks?: Marks): Marks => ({ key: NO_KEY, priority: 0, ...marks, group });
  return {
    stream(request) {
      if (!by) return request;
      const { inContext = (work) => work(), payload } = request;
      const groupOf = (value: unknown): unknown => {
        let task = value;
        try {
          if (payload) task = payload(value);
        } catch {
          // It fails alone when it is sent.
          return {};
        }
        return by(task);
      };
      const marks = (values: readonly unknown[]): Marks[] => {
        const others = request.marks?.(values);
        return callInContext(inContext, () => values.map((value, at) => grouped(groupOf(value), others?.[at])));
      };
      return { ...request, marks };
    },
    call(value, call) {
      const { transfer, marks } = call;
      refuseWithWindow({ transfer: transfer?.length ? transfer : undefined, affinity: marks?.affinity });
      return by ? { ...call, marks: grouped(by(value), marks) } : call;
    },
    childrenOfCall: (values) =>
      values.map((value) => {
        try {
          return grouped(by?.(value));
        } catch {
          // Nobody waits for the child of a call, so nobody could be told. It shares its window with no other task.
          return grouped({});
        }
      }),
  };
}
