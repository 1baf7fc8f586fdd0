import { asyncScheduler } from 'rxjs';
import { vi } from 'vitest';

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
