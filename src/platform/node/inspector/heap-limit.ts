import type { Worker } from 'node:worker_threads';
import { clearInterval, setInterval } from '../../../base/interop/real-timers.js';
import type { ThreadOptions } from '../../platform-types.js';
import { warnOnce } from '../process-warnings.js';
import type { InspectorConnection, SendCommand } from './worker-inspector.js';

/** Interval between heap measurements of a busy worker, in ms. */
const CHECK_MS = 100;

const MIB = 2 ** 20;

/**
 * Returns the limit that V8 gets, in MiB, for a worker that may use `limitMb`. It is never reached, because `watchHeap` ends the worker earlier.
 *
 * V8 cannot be trusted with the limit itself: if one large allocation goes beyond it, such as a `Map` that doubles its table, the whole process is aborted.
 * A structure that grows needs up to three times its size for a moment.
 */
export const backstopMb = (limitMb: number): number => 4 * limitMb + 1024;

/**
 * Calls `onExceeded` once if the worker uses more than `limitMb` MiB of heap, not counting garbage. It reads the heap ten times a second while the worker runs, even during a synchronous task.
 * If the heap seems too large, it lets the worker collect its garbage and reads again.
 *
 * @returns a function that ends the watch.
 */
export function watchHeap(
  worker: Worker,
  inspector: InspectorConnection,
  limitMb: number,
  onExceeded: (usedMb: number) => void,
): () => void {
  /** Garbage is collected only above this size, so that a worker close to its limit can still work. */
  let collectAboveMb = limitMb;
  let last = worker.performance.eventLoopUtilization();
  let isReading = false;
  const check = async (): Promise<void> => {
    const send = inspector.sendTo(worker.threadId);
    if (!send || (await usedMb(send)) <= collectAboveMb) return;
    const liveMb = await collectedMb(send);
    if (liveMb <= limitMb) collectAboveMb = Math.max(limitMb, liveMb + limitMb / 2);
    else if (isWatching) {
      end();
      onExceeded(liveMb);
    }
  };
  let isWatching = true;
  const timer = setInterval(() => {
    const { active, idle } = worker.performance.eventLoopUtilization();
    // An idle worker is left asleep. Node reports 0 for both times as long as a worker has never been idle.
    const isAsleep = active === last.active && idle > last.idle;
    last = { ...last, active, idle };
    if (isAsleep || isReading) return;
    isReading = true;
    const next = (): void => {
      isReading = false;
    };
    check().then(next, next);
  }, CHECK_MS).unref();
  const end = (): void => {
    isWatching = false;
    clearInterval(timer);
  };
  return end;
}

/** Heap in use after a full garbage collection. */
async function collectedMb(send: SendCommand): Promise<number> {
  // `HeapProfiler.collectGarbage` waits until the worker is idle, but a heap profile begins with a collection at once.
  await send('HeapProfiler.startSampling', { samplingInterval: 2 ** 30 });
  await send('HeapProfiler.stopSampling');
  return usedMb(send);
}

/** Heap in use, with garbage. */
async function usedMb(send: SendCommand): Promise<number> {
  const { usedSize } = await send<{ usedSize: number }>('Runtime.getHeapUsage');
  return usedSize / MIB;
}

/** Warns if V8 gives a worker so little memory that it can end the whole process before `watchHeap` sees it. */
export function warnOfLowerLimit({ resourceLimits }: ThreadOptions, actualMb: number | undefined): void {
  const limitMb = resourceLimits?.maxOldGenerationSizeMb;
  if (limitMb === undefined || actualMb === undefined || actualMb >= 3 * limitMb) return;
  warnOnce(
    'REARGUARD_MEMORY_LIMIT',
    () =>
      `a worker over its limit of ${limitMb} MiB (resourceLimits.maxOldGenerationSizeMb) can end the whole process, because V8 itself gives it only ${Math.floor(actualMb)} MiB: see the flags of node and NODE_OPTIONS`,
  );
}
