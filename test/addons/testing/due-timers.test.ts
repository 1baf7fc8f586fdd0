import { workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { asapScheduler, map, observeOn, takeUntil, timer } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { expect, it } from 'vitest';

// The TestScheduler of RxJS can throw if a timer is cancelled in the frame in which it is due.

/** Emits before the other timers of its frame, as a message from an inline worker does. */
const messageAt = (frame: number) => timer(frame).pipe(observeOn(asapScheduler));

it.each([5, 100])('a pool whose solver hangs can be unsubscribed from in frame %i', (frame) => {
  new TestScheduler((actual, expected) => expect(actual).toEqual(expected)).run(({ expectObservable }) => {
    const pool$ = workerPool({ worker: inlineWorker(() => new Promise(() => undefined)), size: 1, scheduler: [1] });
    expectObservable(pool$.pipe(takeUntil(timer(frame)))).toBe(`${frame}ms |`);
  });
});

it('status$ can be unsubscribed from in the frame of its next sample', () => {
  new TestScheduler((actual, expected) => expect(actual).toEqual(expected)).run(({ expectObservable }) => {
    const worker = inlineWorker((task: string) => timer(150).pipe(map(() => task)));
    const pool$ = workerPool({ worker, size: 1, scheduler: ['a'] });
    pool$.status$.pipe(takeUntil(messageAt(100))).subscribe();
    expectObservable(pool$).toBe('150ms (a|)');
  });
});
