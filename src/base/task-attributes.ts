import { describeValue } from './errors/describe-value.js';
import { OptionError } from './errors/error-classes.js';
import type { TaskAttributes } from './types/task.js';
import type { TransferList } from './types/transfer-list.js';

/** The key of a task whose stream has no `key` option. */
export const NO_KEY: unique symbol = Symbol('no key');

/** Milliseconds of waiting that make up for one level of priority. */
export const LEVEL_MS = 1000;

/** The options that are read once for each task, when it is queued. */
export interface AttributeOptions<T> {
  readonly key?: ((task: T) => unknown) | undefined;
  readonly priority?: ((task: T) => number) | undefined;
  readonly timeout?: ((task: T) => number | undefined) | undefined;
  readonly transferList?: ((task: T) => TransferList) | undefined;
}

/**
 * Returns the function that computes the key, priority, timeout and transfer list of each task; undefined if none of
 * the options is set.
 *
 * The returned function propagates errors from these options. It throws an OptionError if `priority` does not return a
 * finite number, or `transferList` does not return an array.
 */
export function createAttributeReader<T>({
  key,
  priority,
  timeout,
  transferList,
}: AttributeOptions<T>): ((tasks: readonly T[]) => TaskAttributes[]) | undefined {
  if (!key && !priority && !timeout && !transferList) return undefined;
  return (tasks) =>
    tasks.map((task) => ({
      key: key ? key(task) : NO_KEY,
      priority: priority ? finite(priority(task)) : 0,
      timeout: timeout?.(task),
      transferList: transferList && list(transferList(task)),
    }));
}

function list(transferList: TransferList): TransferList {
  if (Array.isArray(transferList)) return transferList;
  throw new OptionError(
    'transferList',
    transferList,
    `transferList must return an array: got ${describeValue(transferList)}`,
  );
}

function finite(priority: number): number {
  if (Number.isFinite(priority)) return priority;
  throw new OptionError('priority', priority, `priority must return a finite number: got ${describeValue(priority)}`);
}
