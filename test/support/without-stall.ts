import { asyncScheduler } from 'rxjs';
import { vi } from 'vitest';

/** Calls `subscribe` while the clock of inline pools stands still. After a stall of the machine, a generator would seem slow, and be pulled later. */
export function withoutStall<V>(subscribe: () => V): V {
  const clock = vi.spyOn(asyncScheduler, 'now').mockReturnValue(asyncScheduler.now());
  try {
    return subscribe();
  } finally {
    clock.mockRestore();
  }
}
