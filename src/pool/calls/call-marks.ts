import type { Marks } from '../../base/contract/task.js';
import { NO_KEY } from '../../base/task-marks.js';

type CallOptions = { readonly [K in keyof Marks]?: Marks[K] | undefined };

/** Returns the marks of a `run()` call; undefined if it has no key, priority, affinity or id. */
export function callMarks({ key = NO_KEY, priority = 0, affinity, id }: CallOptions): Marks | undefined {
  const isRouted = key !== NO_KEY || affinity !== undefined || id !== undefined;
  return isRouted || priority !== 0
    ? { key, priority, affinity, id, isRouted, timeout: undefined, transfer: undefined }
    : undefined;
}
