import { type PoolObservable, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, NEVER, Observable, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { expectConservation, latest } from '../support/pools.js';
import { waitUntil } from '../support/wait-for.js';

const double = inlineWorker((n: number) => n * 2);
const abortable = inlineWorker(
  (_: number, { signal }) =>
    new Promise<number>((_resolve, reject) => signal.addEventListener('abort', () => reject(signal.reason))),
);

describe('terminate() of a workerPool', () => {
  it('errors every subscriber with the reason after all workers exit, then resolves', async () => {
    const pool$ = workerPool({ scheduler: [1, 2, 3], worker: abortable, size: 2 });
    const log: string[] = [];
    for (const name of ['one', 'two']) {
      pool$.subscribe({
        error: (error) => log.push(`${name} ${error}, all stopped: ${latest(pool$.quorum$).allStopped}`),
      });
    }
    // A busy machine may use up the time for pulling after the first task.
    await waitUntil(() => latest(pool$.status$).pulled === 3);
    await pool$.terminate('enough');
    expect(log).toEqual(['one enough, all stopped: true', 'two enough, all stopped: true']);
    const status = latest(pool$.status$);
    expectConservation(status);
    expect(status).toMatchObject({ phase: 'failed', cancelled: 3 });
  });

  it('uses an AbortError as the default reason', async () => {
    const pool$ = workerPool({ scheduler: NEVER, worker: double, size: 1 });
    const failed = new Promise((resolve) => pool$.subscribe({ error: resolve }));
    await pool$.terminate();
    expect(await failed).toMatchObject({ name: 'AbortError', message: 'the pool was terminated' });
  });

  it('resolves immediately if no run is active, and does not affect later runs', async () => {
    const pool$ = workerPool({ scheduler: [1, 2], worker: double, size: 1 });
    await pool$.terminate('too early');
    const results: number[] = [];
    await new Promise<void>((resolve, reject) =>
      pool$.subscribe({ next: (value) => results.push(value), error: reject, complete: resolve }),
    );
    expect(results).toEqual([2, 4]);
    await pool$.terminate('too late');
    expect(latest(pool$.status$).phase).toBe('stopped');
  });

  it('waits for a run whose subscribers have unsubscribed', async () => {
    const pool$ = workerPool({ scheduler: [1], worker: abortable, size: 1 });
    pool$.subscribe().unsubscribe();
    await pool$.terminate();
    expect(latest(pool$.quorum$).allStopped).toBe(true);
  });

  it('may be called from the first next', async () => {
    const pool$ = workerPool({ scheduler: () => [1, 2, 3], worker: double, size: 1, queueCapacity: 1 });
    const error = await new Promise((resolve, reject) =>
      pool$.subscribe({
        next: () => void pool$.terminate('seen enough'),
        error: resolve,
        complete: () => reject(new Error('completed')),
      }),
    );
    expect(error).toBe('seen enough');
  });
});

it('drain() from the first next ends an endless workerPool', async () => {
  const pool$ = workerPool({
    *scheduler() {
      for (let n = 0; ; n++) yield n;
    },
    worker: double,
    size: 1,
    queueCapacity: 1,
  });
  const results: number[] = [];
  await new Promise<void>((resolve, reject) =>
    pool$.subscribe({
      next(value) {
        results.push(value);
        pool$.drain();
      },
      error: reject,
      complete: resolve,
    }),
  );
  expect(results.length).toBe(latest(pool$.status$).pulled);
});

describe('a scheduler that ends its run while it is being subscribed to', () => {
  function resultsAfter(end: (pool$: PoolObservable<number>) => unknown): Promise<number[]> {
    const scheduler = new Observable<number>((subscriber) => {
      subscriber.next(1);
      end(pool$);
    });
    const pool$: PoolObservable<number> = workerPool({ scheduler, worker: double, size: 1 });
    return lastValueFrom(pool$.pipe(toArray()));
  }

  it('gets its tasks finished by drain()', async () => {
    expect(await resultsAfter((pool$) => pool$.drain())).toEqual([2]);
  });

  it('gets the reason of terminate()', async () => {
    await expect(resultsAfter((pool$) => pool$.terminate('why'))).rejects.toBe('why');
  });
});
