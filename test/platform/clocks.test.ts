import { firstValueFrom, interval, take, toArray } from 'rxjs';
import { expect, it } from 'vitest';
import { lagCompensatedClock, rxjsClock, wallClock } from '../../src/platform/clocks.js';

it.each(Object.entries({ wallClock, lagCompensatedClock, rxjsClock }))(
  '%s runs actions that reschedule',
  async (_, clock) => {
    expect(await firstValueFrom(interval(1, clock).pipe(take(3), toArray()))).toEqual([0, 1, 2]);
  },
);
