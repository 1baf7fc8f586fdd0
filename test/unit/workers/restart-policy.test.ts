import { describe, expect, it } from 'vitest';
import { lossOf } from '../../../src/workers/link/thread/thread-failure.js';
import { forcedLoss, isOwnFault, restartDelay } from '../../../src/workers/restart-policy.js';

describe('the replacement of a lost worker', () => {
  it('comes at once, then after waits that double up to 5 s, less a jitter of up to half', () => {
    expect([0, 1, 2, 3, 4, 9, 5_000].map((failures) => restartDelay(failures))).toEqual([
      0, 0, 50, 100, 200, 5_000, 5_000,
    ]);
    expect(restartDelay(9, 1)).toBe(2_500);
  });
});

describe('whose fault a loss is', () => {
  const loss = lossOf({ failure: undefined, exitCode: 3, atStart: false });
  const running = [{ tag: 1, since: 0 }];

  it('is its own at the start, and with nothing running', () => {
    expect(isOwnFault(lossOf({ failure: undefined, exitCode: 1, atStart: true }), undefined, 0)).toBe(true);
    expect(isOwnFault(loss, [], 2)).toBe(true);
  });

  it('is that of the task that was running', () => {
    expect(isOwnFault(loss, running, 1)).toBe(false);
  });

  it('is told by what it had in hand where nobody knows what was running', () => {
    expect(isOwnFault(loss, undefined, 0)).toBe(true);
    expect(isOwnFault(loss, undefined, 1)).toBe(false);
  });

  it('is never its own if it was ended by force', () => {
    expect(isOwnFault(forcedLoss('stuck'), [], 0)).toBe(false);
  });
});

describe('a loss by force', () => {
  it('keeps what was seen of a worker that was ended by force, but for the reason', () => {
    const cause = new Error('no');
    expect(
      forcedLoss('stuck', lossOf({ failure: { what: 'ran out of memory', cause }, exitCode: 1, atStart: true })),
    ).toEqual({
      reason: 'stuck',
      exitCode: 1,
      cause,
      atStart: false,
      forced: true,
    });
  });
});
