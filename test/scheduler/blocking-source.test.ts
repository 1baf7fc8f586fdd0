import { createPool, pullFrom, solveWith } from 'rearguard';
import { firstValueFrom, take, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { fixture } from '../support/pools.js';

const COUNT = 3000;
const OBSERVABLES = ['rxjs', 'operators', 'observableFns'];

describe.each(['thread', 'process'] as const)('a task that blocks its %s', (isolation) => {
  const open = () => createPool(fixture('blocking-source.worker.mjs'), { size: 1, isolation, gracePeriod: 30_000 });

  it('delivers the values that it emitted before blocking', async () => {
    await using pool = open();
    for (const solver of [...OBSERVABLES, 'generator', 'asyncGenerator']) {
      const values$ = pullFrom([COUNT]).pipe(solveWith(pool.solver(solver)), take(COUNT), toArray());
      expect(await firstValueFrom(values$), solver).toEqual([...Array(COUNT).keys()]);
    }
  });

  it('sees its timeout in subscriber.closed', async () => {
    await using pool = open();
    for (const [index, solver] of OBSERVABLES.entries()) {
      const result = firstValueFrom(pullFrom([0]).pipe(solveWith(pool.solver(solver), { timeout: 200 })));
      await expect(result, solver).rejects.toMatchObject({ name: 'TaskTimeoutError' });
      expect(await pool.solver('unblocked').run(0), solver).toBe(index + 1);
    }
  });

  it('is ended after its cancellation, although a later task runs alongside it', async () => {
    const options = { size: 1, concurrencyPerWorker: 2, isolation, stopTimeout: 600_000 };
    await using pool = createPool(fixture('blocking-source.worker.mjs'), options);
    const abort = new AbortController();
    const onProgress = () => abort.abort('left');
    const cancelled = pool.solver('blockWhenJoined').run(0, { onProgress, signal: abort.signal });
    const later = pool.solver('join').run(0);
    await expect(cancelled).rejects.toBe('left');
    expect(await pool.solver('unblocked').run(0)).toBe(0);
    await later;
  });

  it('delivers its last progress report, although that was throttled', async () => {
    await using pool = open();
    const abort = new AbortController();
    const onProgress = ({ n }: { n: number }) => n === COUNT && abort.abort('arrived');
    await expect(pool.solver('progress').run(COUNT, { onProgress, signal: abort.signal })).rejects.toBe('arrived');
  });
});
