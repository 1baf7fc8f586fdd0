import { type PoolObservable, workerPool } from 'rearguard';
import { finalize, take } from 'rxjs';
import { expect, it } from 'vitest';
import { gate } from '../support/gate.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, anyWorker, latest } from '../support/pools.js';

expectNothingLeftBehind();

it('pulls an endless generator at most queueCapacity + size times while the workers are blocked, and closes it once', async () => {
  const held = gate();
  let pulled = 0;
  let returned = 0;
  const pool$ = workerPool({
    *scheduler() {
      try {
        for (;;) {
          pulled++;
          yield { do: 'gate', gate: held.cells };
        }
      } finally {
        returned++;
      }
    },
    worker: anyWorker,
    size: 2,
    queueCapacity: 8,
  });
  const subscription = pool$.subscribe();
  await held.arrived(2);
  expect(pulled).toBe(10);
  expect(latest(pool$.status$)).toMatchObject({ pulled: 10, queued: 8, inFlight: 2 });
  subscription.unsubscribe();
  expect(returned).toBe(1);
  held.open();
  await gone(pool$);
  expect(pulled).toBe(10);
  expect(returned).toBe(1);
});

it('closes the source exactly once when the consumer stops early', async () => {
  let returned = 0;
  let pulled = 0;
  const pool$ = workerPool({
    *scheduler() {
      try {
        for (;;) yield { do: 'echo', value: pulled++ };
      } finally {
        returned++;
      }
    },
    worker: anyWorker,
    size: 2,
  });
  let pulledAtTheEnd = -1;
  const values = await all(
    pool$.pipe(
      take(5),
      finalize(() => {
        pulledAtTheEnd = pulled;
      }),
    ),
  );
  expect(values).toHaveLength(5);
  expect(returned).toBe(1);
  await gone(pool$);
  expect(pulled).toBe(pulledAtTheEnd);
});

/** Waits until an abandoned run has stopped. */
async function gone(pool$: PoolObservable<unknown>): Promise<void> {
  await new Promise<void>((resolve) => {
    const subscription = pool$.status$.subscribe(({ phase }) => {
      if (phase === 'stopped') {
        resolve();
        queueMicrotask(() => subscription.unsubscribe());
      }
    });
  });
}
