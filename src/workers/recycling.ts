import type { MemoryUse } from '../base/protocol/worker-frames.js';
import type { Recycle } from '../base/types/pool-options.js';

/** How long running tasks may delay the recycling of their worker without a warning. */
export const DELAYED_MS = 30_000;
/** How long they may delay its replacement. This is long, because the old worker may hold a lock that `setup` needs. */
export const OVERDUE_MS = 120_000;
/** The largest fraction by which the recycling limits of a worker are lowered. */
const STAGGER = 0.2;

/** Lowers the limits for one worker, like Gunicorn's `max_requests_jitter`, so that workers are not recycled together. */
export function stagger({ maxTasks, maxAge, maxHeapMb, maxRssMb }: Recycle, jitter: number): Recycle {
  const lower = (limit: number | undefined) => limit && Math.min(limit, Math.ceil(limit * (1 - STAGGER * jitter)));
  return {
    maxTasks: lower(maxTasks),
    maxAge: lower(maxAge),
    maxHeapMb: lower(maxHeapMb),
    maxRssMb: lower(maxRssMb),
  };
}

export function exceededMemoryLimit(
  { maxHeapMb = Number.POSITIVE_INFINITY, maxRssMb = Number.POSITIVE_INFINITY }: Recycle,
  { heapMb, rssMb = 0 }: MemoryUse,
): { readonly option: keyof Recycle; readonly usedMb: number } | undefined {
  if (heapMb > maxHeapMb) return { option: 'maxHeapMb', usedMb: heapMb };
  return rssMb > maxRssMb ? { option: 'maxRssMb', usedMb: rssMb } : undefined;
}

/** Returns a warning if a worker exceeds a memory limit before its first task. */
export function lowLimitWarning(recycle: Recycle, memory: MemoryUse): string | undefined {
  const exceeded = exceededMemoryLimit(recycle, memory);
  if (!exceeded) return undefined;
  const { option, usedMb } = exceeded;
  return (
    `recycle.${option} is ${recycle[option]}, but a fresh worker uses ${Math.ceil(usedMb)} MiB, so workers are ` +
    'replaced after their first task. Raise the limit'
  );
}

export const delayWarning = (id: number): string =>
  `worker ${id} has waited ${DELAYED_MS / 1000} s to be recycled, and accepts no new tasks while its remaining tasks ` +
  'are running. Set a timeout, or run long tasks in a pool without recycle';
