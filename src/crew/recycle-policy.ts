import type { Recycle } from '../base/contract/pool-options.js';
import type { MemoryUse } from '../base/wire/worker-frames.js';

const INITIAL_DELAY_MS = 1_000;
const MAX_DELAY_MS = 60_000;

/** What a worker has done so far. */
export interface Service {
  /** Number of tasks that the worker has answered; `inHand` counts those without an answer. */
  readonly answered: number;
  readonly inHand: number;
  /** The worker has been ready for `afterMs`. */
  readonly aged: boolean;
  /** What the worker reported last. */
  readonly memory: MemoryUse | undefined;
}

/** Whether a worker has been given all the tasks that it may run. */
export const hasRunAllTasks = ({ afterTasks }: Recycle, { answered, inHand }: Service): boolean =>
  afterTasks !== undefined && answered + inHand >= afterTasks;

const isAbove = (used = 0, limit = Number.POSITIVE_INFINITY): boolean => used > limit;

/** Whether a worker has served long enough and should be replaced. */
export function shouldRecycle(recycle: Recycle, service: Service): boolean {
  const { aged, memory } = service;
  return (
    aged ||
    hasRunAllTasks(recycle, service) ||
    isAbove(memory?.heapMb, recycle.aboveHeapMb) ||
    isAbove(memory?.rssMb, recycle.aboveRssMb)
  );
}

/**
 * Returns the milliseconds until the next try to replace a worker. The old worker keeps running tasks in the meantime,
 * so there is no hurry.
 *
 * @param misses - number of replacements in a row that could not be started, from 1
 */
export const recycleRetryDelay = (misses: number): number =>
  Math.min(MAX_DELAY_MS, INITIAL_DELAY_MS * 2 ** (misses - 1));
