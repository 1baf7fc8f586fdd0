// The bridge in docs/guides/schedulers.md, with a real publisher.
import { workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { Flowable } from 'rsocket-flowable';
import { take } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { fromPublisher } from '../../../examples/schedulers/from-publisher.js';
import { all } from '../../support/pools.js';

/** Runs a pool on a Flowable of 500 numbers, which then completes, or fails with `error`. */
function job(error?: Error) {
  const source = { sent: 0, cancel: vi.fn() };
  const flowable = new Flowable<number>((subscriber) => {
    function request(count: number): void {
      for (let left = count; left > 0 && source.sent < 500; left--) subscriber.onNext(source.sent++);
      if (source.sent < 500) return;
      if (error) subscriber.onError(error);
      else subscriber.onComplete();
    }
    subscriber.onSubscribe({ request, cancel: source.cancel });
  });
  const worker = inlineWorker((n: number) => n);
  return {
    source,
    pool$: workerPool({ scheduler: fromPublisher<number>(flowable), worker, size: 1, queueCapacity: 8 }),
  };
}

it('runs all tasks of a Flowable', async () => {
  expect(await all(job().pool$)).toEqual([...Array(500).keys()]);
});

it('requests only what fits, and cancels the Flowable when the run is left', async () => {
  const { source, pool$ } = job();
  await all(pool$.pipe(take(1)));
  expect(source.sent).toBeLessThan(20);
  expect(source.cancel).toHaveBeenCalledOnce();
});

it('passes its error on after the tasks', async () => {
  const cause = new Error('connection lost');
  const { pool$ } = job(cause);
  await expect(all(pool$)).rejects.toMatchObject({ name: 'SourceError', cause });
  expect(pool$.status.done).toBe(500);
});
