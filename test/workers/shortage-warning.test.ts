import { asyncScheduler } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { CircuitBreaker } from '../../src/workers/circuit-breaker.js';

it.each(['failed in setup', 'crashed with an uncaught error (Error: no database)'])(
  'names the cause of a worker shortage once if the last worker %s',
  (reason) => {
    const warn = vi.fn<(message: string) => void>();
    const clock = asyncScheduler;
    const breaker = new CircuitBreaker({ clock, backgroundClock: clock, seed: 0, isOneOff: false, warn });
    const slot = { failures: 3, downSince: 0, isSpare: false };
    const loss = { reason, cause: new Error('no database'), exitCode: 1, atStart: true, forced: false };
    breaker.recordFailure(slot, loss, false);
    breaker.report(false);
    expect(warn.mock.calls.join().match(/no database/g)).toHaveLength(1);
  },
);
