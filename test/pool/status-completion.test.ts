import { createPool, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { ignoreElements, lastValueFrom, merge, of, retry, Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { all } from '../support/pools.js';

const worker = inlineWorker((text: string): unknown => JSON.parse(text));

function failingOnce() {
  const runs = [['{'], ['1', '2']];
  return workerPool({ worker, size: 1, scheduler: () => runs.shift() ?? [] });
}

describe('status$ and quorum$', () => {
  it.each(['close', 'terminate'] as const)('complete with the final state after %s()', async (stop) => {
    const pool = createPool(worker, { size: 2 });
    const last = Promise.all([lastValueFrom(pool.status$), lastValueFrom(pool.quorum$)]);
    await pool.run('1');
    await pool[stop]();
    expect(await last).toMatchObject([{ phase: 'stopped', done: 1 }, { allStopped: true }]);
    expect(await all(pool.status$)).toMatchObject([{ phase: 'stopped', done: 1 }]);
    expect(await all(pool.quorum$)).toMatchObject([{ allStopped: true }]);
  });

  it.each([
    ['stopped', '1'],
    ['failed', '{'],
  ])('complete with the final state of a run that has %s', async (phase, task) => {
    const pool$ = workerPool({ worker, size: 1, scheduler: of(task) });
    const last = Promise.all([lastValueFrom(pool$.status$), lastValueFrom(pool$.quorum$)]);
    await Promise.allSettled([all(pool$)]);
    expect(await last).toMatchObject([{ phase }, { allStopped: true }]);
    expect(await all(pool$.status$)).toMatchObject([{ phase, workers: [{ state: 'stopped' }] }]);
  });

  it.each([
    ['loses its last subscriber', undefined],
    ['is aborted before it starts', AbortSignal.abort()],
  ])('complete if the run %s', async (_, signal) => {
    const pool$ = workerPool({ worker, size: 1, scheduler: new Subject<string>(), signal });
    const quorum = lastValueFrom(pool$.quorum$);
    pool$.subscribe({ error: () => undefined }).unsubscribe();
    expect(await quorum).toMatchObject({ allStopped: true });
  });

  it('continue with the run that retry() starts', async () => {
    const pool$ = failingOnce();
    const status = lastValueFrom(pool$.status$);
    await all(pool$.pipe(retry(1)));
    expect(await status).toMatchObject({ phase: 'stopped', done: 2 });
  });

  it('follow a new run if they are subscribed to just before it', async () => {
    const pool$ = failingOnce();
    const status$ = merge(pool$.status$, pool$.pipe(ignoreElements())).pipe(retry({ delay: 0 }));
    expect(await lastValueFrom(status$)).toMatchObject({ phase: 'stopped', done: 2 });
  });
});
