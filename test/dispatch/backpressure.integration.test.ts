import { type PoolObservable, workerPool } from 'rearguard';
import { finalize, take } from 'rxjs';
import { expect, it } from 'vitest';
import { inlineSolver } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all } from '../support/pools.js';

expectNothingLeftBehind();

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
    worker: inlineSolver,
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
