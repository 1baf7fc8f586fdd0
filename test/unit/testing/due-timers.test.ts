import { workerPool } from 'rearguard';
import { natsPool, serveWorkers } from 'rearguard/nats';
import { inlineNats, inlineWorker } from 'rearguard/testing';
import { asapScheduler, map, observeOn, takeUntil, timer } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { expect, it } from 'vitest';

// The TestScheduler of RxJS can throw if a timer is cancelled in the frame in which it is due.

/** Emits as a message of an inline worker arrives: before the other timers of its frame. */
const messageAt = (frame: number) => timer(frame).pipe(observeOn(asapScheduler));

it.each([5, 100])('a pool whose solver hangs can be left in frame %i', (frame) => {
  new TestScheduler((actual, expected) => expect(actual).toEqual(expected)).run(({ expectObservable }) => {
    const pool$ = workerPool({ worker: inlineWorker(() => new Promise(() => undefined)), size: 1, scheduler: [1] });
    expectObservable(pool$.pipe(takeUntil(timer(frame)))).toBe(`${frame}ms |`);
  });
});

it('the status can be left in the frame of its next sample', () => {
  new TestScheduler((actual, expected) => expect(actual).toEqual(expected)).run(({ expectObservable }) => {
    const worker = inlineWorker((task: string) => timer(150).pipe(map(() => task)));
    const pool$ = workerPool({ worker, size: 1, scheduler: ['a'] });
    pool$.status$.pipe(takeUntil(messageAt(100))).subscribe();
    expectObservable(pool$).toBe('150ms (a|)');
  });
});

it('a host can be killed in the frame in which its outage ends', () => {
  const results: unknown[] = [];
  new TestScheduler(() => undefined).run(() => {
    const nats = inlineNats();
    const where = { connection: nats, name: 'pool', run: 'main' };
    const worker = inlineWorker((n: number) => timer(2_001).pipe(map(() => n)));
    for (const host of ['ada', 'bob']) serveWorkers({ ...where, host, worker, size: 1 });
    timer(7).subscribe(() => nats.host('bob').cutOff(1_000));
    messageAt(1_007).subscribe(() => nats.host('bob').kill());
    natsPool({ ...where, scheduler: [1, 2], ordered: true })
      .pipe(takeUntil(timer(3_600_001)))
      .subscribe((n) => results.push(n));
  });
  expect(results).toEqual([1, 2]);
});
