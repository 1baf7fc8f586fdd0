import { firstValueFrom, interval, take, toArray, VirtualTimeScheduler } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { LagCompensatedClock, lagCompensatedClock, rxjsClock, wallClock } from '../../src/platform/clocks.js';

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
