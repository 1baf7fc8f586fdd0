import { asyncScheduler } from 'rxjs';
import { afterEach, beforeEach, vi } from 'vitest';

/** Work takes this long only if it is deadlocked and only housekeeping timers fire. */
const HANGS_AFTER_MS = 3_000_000;
/** Without a timer, only a message that is already on its way can end the wait. */
const IDLE_TURNS = 20;

export function fakeTimeForEach(): void {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());
}

/** Stands in for work that takes `ms`, or less if it is aborted. It does not move the clock. */
export const wait = (ms: number, signal?: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    const wake = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', wake);
      resolve();
    };
    const timer = setTimeout(wake, ms);
    signal?.addEventListener('abort', wake);
    if (signal?.aborted) wake();
  });

/** Moves the clock by `ms`. */
export const pass = (ms: number): Promise<unknown> => vi.advanceTimersByTimeAsync(ms);

/** Moves the clock by a minute, so that a pipe gets as far as it can, then waits for `work`. */
export async function settle(work?: Promise<unknown>): Promise<void> {
  await pass(60_000);
  await work;
}

/** Moves the clock from timer to timer until `work` settles, and returns it. Rejects if it takes more than `limitMs`. */
export async function passUntil<V>(work: Promise<V>, limitMs = HANGS_AFTER_MS, maxIdleTurns = IDLE_TURNS): Promise<V> {
  const startedAt = Date.now();
  let isSettled = false;
  void Promise.allSettled([work]).then(() => {
    isSettled = true;
  });
  await pass(0);
  for (let idleTurns = 0; !isSettled;) {
    idleTurns = vi.getTimerCount() > 0 ? 0 : idleTurns + 1;
    // A pending promise may be about to set a timer, which must be counted before it fires.
    await (idleTurns > 0 ? pass(0) : vi.advanceTimersToNextTimerAsync());
    const elapsed = Date.now() - startedAt;
    if (idleTurns > maxIdleTurns || elapsed > limitMs) throw new Error(`still unsettled after ${elapsed} ms`);
  }
  return work;
}

/** Like `passUntil`, for several promises that may reject. Returns the value or error of each. */
export const settled = (...work: Promise<unknown>[]): Promise<unknown[]> =>
  passUntil(Promise.all(work.map((each) => each.catch((error) => error))), 300_000);

/** Like `settled`, but also runs the remaining timers, so that a test can assert that nothing happens later. */
export async function finish(...work: Promise<unknown>[]): Promise<unknown[]> {
  const outcomes = await settled(...work);
  await vi.runAllTimersAsync();
  return outcomes;
}

/** Runs `work` with fake timers that start at 0 and move as in `passUntil`. Process warnings are suppressed. */
export async function inVirtualTime<R>(
  work: () => Promise<R>,
  { hasSharedMemory = true, maxIdleTurns = IDLE_TURNS } = {},
): Promise<R> {
  vi.useFakeTimers({ now: 0 });
  const warnings = vi.spyOn(process, 'emitWarning').mockReturnValue();
  if (!hasSharedMemory) vi.stubGlobal('SharedArrayBuffer', undefined);
  try {
    return await passUntil(work(), HANGS_AFTER_MS, maxIdleTurns);
  } finally {
    vi.unstubAllGlobals();
    warnings.mockRestore();
    vi.useRealTimers();
  }
}

/**
 * Calls `subscribe` with the clock of inline pools frozen. Otherwise a system stall would make a generator seem slow,
 * and delay its pulls.
 */
export function withFrozenClock<V>(subscribe: () => V): V {
  const clock = vi.spyOn(asyncScheduler, 'now').mockReturnValue(asyncScheduler.now());
  try {
    return subscribe();
  } finally {
    clock.mockRestore();
  }
}
