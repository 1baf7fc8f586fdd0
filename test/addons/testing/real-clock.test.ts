import { workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { asyncScheduler, count, type Observable, takeUntil, timer } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

const worker = inlineWorker((n: number) => n);

const pool = (scheduler: Iterable<number>) => workerPool({ worker, size: 1, scheduler, queueCapacity: 10_000 });

/** Counts the results of the first virtual minute. */
function countInVirtualTime(start: () => Observable<unknown>): number {
  let results = 0;
  new TestScheduler(() => undefined).run(() => {
    start()
      .pipe(takeUntil(timer(60_001)), count())
      .subscribe((all) => {
        results = all;
      });
  });
  return results;
}

describe('workerPool in virtual time', () => {
  it('takes all tasks of an iterable although the machine stalls', () => {
    let realMs = 0;
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => (realMs += 1_000));
    onTestFinished(() => clock.mockRestore());
    expect(countInVirtualTime(() => pool([1, 2, 3]))).toBe(3);
  });

  it('takes more tasks than fit into one time slice', () => {
    expect(countInVirtualTime(() => pool(Array(5_000).keys()))).toBe(5_000);
  });
});

it('a pool of inline workers lets a slow iterable continue although timers are frozen', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  let ms = 0;
  const clock = vi.spyOn(asyncScheduler, 'now').mockImplementation(() => ms);
  onTestFinished(() => clock.mockRestore());
  const events: string[] = [];
  await new Promise<void>((resolve) => {
    function* slow() {
      for (const n of [1, 2]) {
        ms += 5;
        events.push(`pulled ${n}`);
        queueMicrotask(() => events.push('yielded'));
        yield n;
      }
      resolve();
    }
    const running = workerPool({ worker, size: 1, scheduler: slow() }).subscribe();
    onTestFinished(() => running.unsubscribe());
  });
  expect(events).toEqual(['pulled 1', 'yielded', 'pulled 2', 'yielded']);
});
