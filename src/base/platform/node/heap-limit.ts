// Enforces the heap limit of a worker thread. If V8 enforced the limit, one worker could abort the whole process.
//
// So V8 gets a much higher limit (`backstopMb`), and the pool's thread polls the worker's heap and terminates it when
// it exceeds the real one (`watchHeap`). Node answers these polls even during a synchronous task.

import type { Worker } from 'node:worker_threads';
import { MIB } from '../../../utils/arithmetic.js';
import { clearInterval, setInterval } from '../../../utils/timers.js';
import { loadV8 } from './runtime.js';
import { warnOnce } from './warnings.js';

/** Interval between heap measurements of a busy worker, in ms. */
const CHECK_MS = 100;

/** A structure that grows needs up to this many times its size for a moment. */
const PEAK_FACTOR = 3;

/**
 * Calls `onExceeded`, which must terminate the worker, if that uses more than `limitMb` MiB of heap, not counting
 * garbage. It reads the heap ten times a second while the worker runs, even during a synchronous task. If the heap
 * seems too large, it lets the worker collect its garbage and reads again.
 */
export function watchHeap(worker: Worker, limitMb: number, onExceeded: (usedMb: number) => void): void {
  /** Garbage is collected only above this size, so that a worker close to its limit can still work. */
  let collectAboveMb = limitMb;
  let last = worker.performance.eventLoopUtilization();
  let isReading = false;
  const usedMb = async (): Promise<number> => (await worker.getHeapStatistics()).used_heap_size / MIB;
  const check = async (): Promise<void> => {
    if ((await usedMb()) <= collectAboveMb) return;
    // The end of a heap profile is the only call that collects the garbage of another thread. No profile can start
    // while a profiler runs in the worker, so then there is an allowance for garbage.
    const profile = await worker.startHeapProfile({ forceGC: true, sampleInterval: 2 ** 30 }).catch(() => undefined);
    await profile?.stop();
    const allowedMb = profile ? limitMb : 2 * limitMb + MAX_YOUNG_MB;
    const liveMb = await usedMb();
    // If the excess was only garbage, let the heap grow by at least half the limit before forcing another collection.
    if (liveMb <= allowedMb) collectAboveMb = Math.max(limitMb, liveMb + limitMb / 2);
    else onExceeded(liveMb);
  };
  const timer = setInterval(() => {
    const { active, idle } = worker.performance.eventLoopUtilization();
    // A worker that has only been idle since the last check is not woken. An unchanged `active` does not prove that,
    // because Node reports 0 for both times until a worker is idle for the first time.
    const isAsleep = active === last.active && idle > last.idle;
    last = { ...last, active, idle };
    if (isAsleep || isReading) return;
    isReading = true;
    const next = (): void => {
      isReading = false;
    };
    check().then(next, next);
  }, CHECK_MS).unref();
  worker.on('exit', () => clearInterval(timer));
  // The calls above and this one reject if the worker has ended.
  worker.on('online', () => warnOfLowerLimit(worker, limitMb).catch(() => undefined));
}

/**
 * Returns the limit that V8 gets, in MiB, for a worker that may use `limitMb`. It is never reached, because `watchHeap`
 * ends the worker earlier.
 *
 * V8 cannot be trusted with the limit itself: if one large allocation goes beyond it, such as a `Map` that doubles its
 * table, the whole process is aborted.
 */
export const backstopMb = (limitMb: number): number => (PEAK_FACTOR + 1) * limitMb + 1024;

/** Warns if V8 gives a worker so little memory that it can end the whole process before `watchHeap` sees it. */
async function warnOfLowerLimit(worker: Worker, limitMb: number): Promise<void> {
  const youngMb = worker.resourceLimits?.maxYoungGenerationSizeMb ?? 0;
  const actualMb = (await worker.getHeapStatistics()).heap_size_limit / MIB - youngMb;
  if (actualMb >= PEAK_FACTOR * limitMb) return;
  warnOnce(
    'REARGUARD_MEMORY_LIMIT_TOO_HIGH',
    () =>
      'A worker that runs out of memory can crash the whole process, because the pool cannot enforce your limit of ' +
      `${limitMb} MiB (resourceLimits.maxOldGenerationSizeMb). To stop a worker in time, the pool needs a heap of ` +
      `three times that limit, but Node gives each worker only ${Math.floor(actualMb)} MiB. If you start Node with a ` +
      'flag such as --max-old-space-size, remove that flag. Otherwise, lower your limit to at most ' +
      `${Math.floor(actualMb / PEAK_FACTOR)} MiB.`,
  );
}

/** Number of workers that are starting with the flags lifted. */
let lifts = 0;
let restoreFlags: (() => void) | undefined;

/**
 * Lifts `--max-old-space-size` and `--max-heap-size` while a worker starts, because V8 would prefer them to the limit
 * of the worker. The main thread and workers that already run keep their limits.
 *
 * @returns a function to call once the worker has started. It sets the flags again if no other worker is starting.
 */
export function liftHeapFlags(): () => void {
  if (lifts++ === 0) restoreFlags = liftGivenFlags();
  let isLifted = true;
  return () => {
    if (!isLifted) return;
    isLifted = false;
    if (--lifts === 0) restoreFlags?.();
  };
}

/** V8 flags that override the `resourceLimits` of a worker. */
const HEAP_FLAGS = /--max[-_](old[-_]space|heap)[-_]size[= ](\d+)/g;

/** Maximum size of the young generation, in MiB, which V8 adds to the limit. */
const MAX_YOUNG_MB = 512;

/** Resets the heap flags with which this process was started to 0, their default. Returns a function that undoes it. */
function liftGivenFlags(): () => void {
  const { getHeapStatistics, setFlagsFromString } = loadV8();
  const given = [process.env.NODE_OPTIONS, ...process.execArgv].join(' ').matchAll(HEAP_FLAGS);
  const sizes = new Map([...given].map(([, flag, size]) => [`--max-${flag?.replace('_', '-')}-size`, Number(size)]));
  // The application may have changed NODE_OPTIONS for its child processes. Restoring such a flag would impose a new
  // limit, so only flags that match the actual limit of this heap count.
  const limitMb = getHeapStatistics().heap_size_limit / MIB;
  const flags = [...sizes].filter(([, size]) => size <= limitMb && size >= limitMb - MAX_YOUNG_MB);
  for (const [flag] of flags) setFlagsFromString(`${flag}=0`);
  return () => {
    for (const [flag, size] of flags) setFlagsFromString(`${flag}=${size}`);
  };
}
