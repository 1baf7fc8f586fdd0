import { setImmediate as turn } from 'node:timers/promises';
import { vi } from 'vitest';

/** A run takes this long only if it is deadlocked and only housekeeping timers fire. */
const MAX_DELAY_MS = 3_000_000;
/** Without a timer, only a message that is already on its way can end the wait. */
const IDLE_TURNS = 20;

/** Resolves after the given number of virtual milliseconds. */
export const elapse = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Runs `work` in fake time, which jumps to the next timer whenever nothing else can happen. Fails if it never ends. */
export async function inFakeTime<R>(work: () => Promise<R>): Promise<R> {
  vi.useFakeTimers({ now: 0, toFake: ['Date', 'setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] });
  try {
    let isOver = false;
    const end = (): void => {
      isOver = true;
    };
    const result = work();
    result.then(end, end);
    for (let idle = 0; !isOver; await turn()) {
      idle = vi.getTimerCount() > 0 ? 0 : idle + 1;
      if (idle > IDLE_TURNS || Date.now() > MAX_DELAY_MS) throw new Error('the test is deadlocked in virtual time');
      vi.advanceTimersToNextTimer();
    }
    return await result;
  } finally {
    vi.useRealTimers();
  }
}
