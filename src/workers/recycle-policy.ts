import type { Recycle } from '../base/contract/pool-options.js';
import type { MemoryUse } from '../base/wire/worker-frames.js';

/** A worker is recycled up to this share of its limits early, like `max_requests_jitter` of Gunicorn but never late. */
export const STAGGER = 0.2;

/** What a worker has done so far. */
export interface Service {
  /** The share of each limit at which this worker is recycled, up to 1. */
  readonly share: number;
  /** Number of tasks that the worker has answered; `inHand` counts those without an answer. */
  readonly answered: number;
  readonly inHand: number;
  /** The worker has been ready for `afterMs`. */
  readonly aged: boolean;
  /** Set if the worker must begin no further task: it has `asked` for that, or is `broken`. */
  readonly spoiled?: 'asked' | 'broken' | undefined;
  /** What the worker reported last. */
  readonly memory: MemoryUse | undefined;
}

const isAbove = (used = 0, limit = Number.POSITIVE_INFINITY, share = 1): boolean => used > limit * share;

/** Whether a worker has served long enough and should be replaced. */
export function shouldRecycle(recycle: Recycle, { aged, memory, share, answered, inHand, spoiled }: Service): boolean {
  return (
    aged ||
    spoiled !== undefined ||
    answered + inHand >= (recycle.afterTasks ?? Number.POSITIVE_INFINITY) * share ||
    isAbove(memory?.heapMb, recycle.aboveHeapMb, share) ||
    isAbove(memory?.rssMb, recycle.aboveRssMb, share)
  );
}

/** Returns a warning if a worker is above a limit before its first task. */
export function lowLimitWarning(recycle: Recycle, { heapMb, rssMb = 0 }: MemoryUse): string | undefined {
  const isHeap = isAbove(heapMb, recycle.aboveHeapMb);
  if (!isHeap && !isAbove(rssMb, recycle.aboveRssMb)) return undefined;
  const option = isHeap ? 'aboveHeapMb' : 'aboveRssMb';
  return `recycle.${option} is ${recycle[option]}, but a fresh worker uses ${Math.ceil(isHeap ? heapMb : rssMb)} MiB, so workers are replaced after their first task. Raise the limit`;
}
