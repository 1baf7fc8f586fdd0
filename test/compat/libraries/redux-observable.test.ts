import { createPool, mapAsync, solveWith } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { type AnyAction, applyMiddleware, legacy_createStore } from 'redux';
import { combineEpics, createEpicMiddleware, type Epic, ofType } from 'redux-observable';
import * as rx from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { fakeTimeForEach, settle, wait } from '../../support/fake-time.js';
import { counted, stuck } from '../../support/pipes.js';
import { solveOn } from '../../support/solve-on.js';

fakeTimeForEach();

const SMALL = { size: 1, queueCapacity: 8 };
const quick = inlineWorker((n: number) => wait(1).then(() => n));

describe('with redux-observable', () => {
  function storeWith(...epics: Epic[]) {
    const middleware = createEpicMiddleware();
    const countByType = (counts: Record<string, number> | undefined, { type }: AnyAction) => ({
      ...counts,
      [type]: (counts?.[type] ?? 0) + 1,
    });
    const store = legacy_createStore(countByType, applyMiddleware(middleware));
    middleware.run(combineEpics(...epics));
    return store;
  }

  it('imports finish although they dispatch progress while others wait', async () => {
    const pool = createPool(quick, SMALL);
    const importRows = () =>
      solveOn(pool, [...counted(5)]).pipe(
        rx.tap(() => void store.dispatch({ type: 'progress' })),
        rx.ignoreElements(),
        rx.endWith({ type: 'imported' }),
      );
    const store = storeWith((action$) => action$.pipe(ofType('import'), mapAsync(importRows)));
    for (const _ of counted(30)) store.dispatch({ type: 'import' });
    await vi.advanceTimersByTimeAsync(900);
    expect(store.getState()).toMatchObject({ progress: 150, imported: 30 });
    await settle(pool.close());
  });

  it('closing the pool of one epic does not stop the epic that feeds it', async () => {
    const pool = createPool(quick, SMALL);
    const store = storeWith(
      (action$) =>
        action$.pipe(
          ofType('search'),
          mapAsync(async () => ({ type: 'found' })),
        ),
      (action$) =>
        action$.pipe(
          ofType('found'),
          rx.map(() => 1),
          solveWith(pool, { onInterrupted: vi.fn() }),
          rx.ignoreElements(),
        ),
    );
    store.dispatch({ type: 'search' });
    await settle();
    await settle(pool.close());
    store.dispatch({ type: 'search' });
    await settle();
    expect(store.getState()).toMatchObject({ found: 2 });
  });

  it.each(['found', 'upload'])('a busy epic does not delay a search that dispatches "%s"', async (type) => {
    const pool = createPool(quick, SMALL);
    const found = vi.fn(() => ({ type }));
    const store = storeWith(
      (action$) => action$.pipe(ofType('upload'), mapAsync(stuck<AnyAction>().pass)),
      (action$) =>
        action$.pipe(
          ofType('search'),
          rx.map(() => 1),
          solveWith(pool, { onInterrupted: vi.fn() }),
          rx.map(found),
        ),
    );
    for (const _ of counted(2000)) store.dispatch({ type: 'upload' });
    for (const _ of counted(5)) store.dispatch({ type: 'search' });
    await vi.advanceTimersByTimeAsync(50);
    expect(found).toHaveBeenCalledTimes(5);
    await settle(pool.close());
  });
});
