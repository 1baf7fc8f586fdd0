import { vi } from 'vitest';

const HANGS_AFTER_MS = 600_000;

export const wait = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Runs `work` with fake timers that start at 0, and jump to the next timer whenever nothing else can happen. Rejects if
 * `work` hangs. Process warnings are suppressed.
 */
export async function inVirtualTime<R>(work: () => Promise<R>, { hasSharedMemory = true } = {}): Promise<R> {
  vi.useFakeTimers({ now: 0 });
  const warnings = vi.spyOn(process, 'emitWarning').mockReturnValue();
  if (!hasSharedMemory) vi.stubGlobal('SharedArrayBuffer', undefined);
  try {
    let isSettled = false;
    const result = work();
    void Promise.allSettled([result]).then(() => {
      isSettled = true;
    });
    while (!isSettled) {
      await vi.advanceTimersToNextTimerAsync();
      // The last timer may have resolved promises whose callbacks have not run yet.
      if (vi.getTimerCount() === 0) await vi.advanceTimersByTimeAsync(0);
      const hangs = vi.getTimerCount() === 0 || Date.now() > HANGS_AFTER_MS;
      if (hangs && !isSettled) throw new Error(`still unsettled after ${Date.now()} ms`);
    }
    return await result;
  } finally {
    vi.unstubAllGlobals();
    warnings.mockRestore();
    vi.useRealTimers();
  }
}
