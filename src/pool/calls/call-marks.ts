import type { Marks } from '../../base/contract/task.js';
import { NO_KEY } from '../../base/task-marks.js';

type CallOptions = { readonly [K in keyof Marks]?: Marks[K] | undefined };

/** Returns the marks of a `run()` call; undefined if it has no key and no priority. */
export function callMarks({ key = NO_KEY, priority = 0 }: CallOptions): Marks | undefined {
  return key !== NO_KEY || priority !== 0 ? { key, priority, timeout: undefined, transfer: undefined } : undefined;
}
