import { firstValueFrom, interval, take, toArray, VirtualTimeScheduler } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { LagCompensatedClock, lagCompensatedClock, rxjsClock, wallClock } from '../../../src/base/platform/clocks.js';

describe('clocks', () => {
  it.each(Object.entries({ wallClock, lagCompensatedClock, rxjsClock }))(
    '%s runs actions that reschedule',
    async (_, clock) => {
      expect(await firstValueFrom(interval(1, clock).pipe(take(3), toArray()))).toEqual([0, 1, 2]);
    },
  );
});

describe('the lag-compensated clock', () => {
  /** Creates a clock in virtual time that the test can stop. */
  function fairly(): {
    clock: VirtualTimeScheduler;
    fair: LagCompensatedClock;
    pass(ms: number): void;
    stand(ms: number): void;
  } {
    const clock = new VirtualTimeScheduler();
    let late = 0;
    const wall = {
      now: () => clock.frame + late,
      schedule: clock.schedule.bind(clock),
    } as unknown as VirtualTimeScheduler;
    const fair = new LagCompensatedClock(wall, (then) => then());
    const pass = (ms: number): void => {
      clock.maxFrames = clock.frame + ms;
      clock.schedule(() => undefined, ms);
      clock.flush();
    };
    const stand = (ms: number): void => {
      late += ms;
    };
    return { clock, fair, pass, stand };
  }

  it('fires when its delay has elapsed', () => {
    const { fair, pass } = fairly();
    let over = false;
    fair.schedule(() => {
      over = true;
    }, 100);
    pass(99);
    expect(over).toBe(false);
    pass(1);
    expect(over).toBe(true);
  });

  it('excludes and reports the time during which the event loop was blocked', () => {
    const { fair, pass, stand } = fairly();
    let over = false;
    fair.schedule(() => {
      over = true;
    }, 100);
    pass(50);
    stand(10_000);
    pass(12.5);
    expect(over).toBe(false);
    pass(36);
    expect(over).toBe(false);
    pass(2);
    expect(over).toBe(true);
    expect(fair.blockedTime(0, 20_000)).toBe(10_000);
    expect(fair.blockedTime(0, 1_000)).toBeLessThan(1_000);
    expect(fair.blockedTime(15_000, 20_000)).toBe(0);
  });

  /** Returns a clock whose messages wait until the test delivers them, in a page that is hidden or not. */
  function inPage(document: { hidden: boolean } | undefined) {
    vi.stubGlobal('document', document);
    onTestFinished(() => void vi.unstubAllGlobals());
    const clock = new VirtualTimeScheduler();
    const messages: (() => void)[] = [];
    const work = vi.fn();
    const timer = new LagCompensatedClock(clock, (then) => messages.push(then)).schedule(work, 800);
    return { clock, messages, work, timer };
  }

  it.each([
    ['a hidden page, no timer starts the next period', { hidden: true }, [100, 200, 300, 400, 500, 600, 700, 800]],
    ['a visible page, only the last period waits for messages', { hidden: false }, [800]],
    ['Node, only the last period waits for messages', undefined, [800]],
  ])('in %s', (_, document, expected) => {
    const { clock, messages, work } = inPage(document);
    const waits: number[] = [];
    for (clock.flush(); messages.length > 0; clock.flush()) {
      waits.push(clock.frame);
      messages.pop()?.();
    }
    expect([waits, work.mock.calls.length]).toEqual([expected, 1]);
  });

  it('starts no further period in a hidden page if it is cancelled between two', () => {
    const { clock, messages, timer } = inPage({ hidden: true });
    clock.flush();
    timer.unsubscribe();
    messages.pop()?.();
    expect(clock.actions).toEqual([]);
  });

  it('does not fire if a message at its deadline cancels it', () => {
    const clock = new VirtualTimeScheduler();
    const timer = { off: (): void => undefined };
    const fair = new LagCompensatedClock(clock, (then) => {
      timer.off();
      then();
    });
    let over = false;
    const waiting = fair.schedule(() => {
      over = true;
    }, 10);
    timer.off = () => waiting.unsubscribe();
    clock.flush();
    expect(over).toBe(false);
  });
});
