// `pool.run$()`: one call as a cold Observable.

import { AsyncLocalStorage } from 'node:async_hooks';
import { getEventListeners } from 'node:events';
import { createPool, mapAsync, OptionError, PoolClosedError, QueueFullError, solveWith, TaskError } from 'rearguard';
import { exposeSolver, exposeSolvers } from 'rearguard/worker';
import { lastValueFrom, map, of, Subject, switchMap, take, tap } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { openInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, latest } from '../support/pools.js';

expectNothingLeftBehind();

const echo = (value: unknown) => ({ do: 'echo', value }) as const;

describe('pool.run$', () => {
  it('makes no call before it is subscribed to, and one for each subscription', async () => {
    let calls = 0;
    await using pool = createPool(exposeSolver((step: number) => (calls += step)));
    const count$ = pool.run$(1);
    await pool.onIdle();
    expect(calls).toBe(0);
    expect(await all(count$)).toEqual([1]);
    expect(await all(count$)).toEqual([2]);
  });

  it('refuses a solver that streams, and shows a remedy that cancels the earlier query', async () => {
    const closed: string[] = [];
    function* matches(query: string): Generator<string> {
      try {
        for (let n = 1; ; n++) yield `${query} ${n}`;
      } finally {
        closed.push(query);
      }
    }
    await using pool = createPool(exposeSolver(matches), { size: 1 });
    await expect(all(pool.run$('a'))).rejects.toThrow('switchMap((query) => of(query).pipe(solveWith(pool)))');

    const queries$ = new Subject<string>();
    const found = all(
      queries$.pipe(
        switchMap((query) => of(query).pipe(solveWith(pool))),
        tap((match) => match === 'a 2' && queries$.next('ab')),
        take(4),
      ),
    );
    queries$.next('a');
    expect(await found).toEqual(['a 1', 'a 2', 'ab 1', 'ab 2']);
    await pool.onIdle();
    expect(closed).toContain('a');
  });

  it('uses the solver of a view, and the options of run', async () => {
    let attempts = 0;
    const flaky = (): number => {
      if (++attempts < 3) throw new Error('not yet');
      return attempts;
    };
    await using pool = createPool(exposeSolvers({ flaky }));
    expect(await all(pool.solver('flaky').run$(undefined, { retry: { count: 2, delay: 0 } }))).toEqual([3]);
  });

  it('aborts a running task on unsubscription', async () => {
    let onStart = (_signal: AbortSignal): void => {};
    const started = new Promise<AbortSignal>((resolve) => (onStart = resolve));
    await using pool = createPool(
      exposeSolver((_: number, { signal }) => {
        onStart(signal);
        return new Promise((resolve) => signal.addEventListener('abort', resolve));
      }),
    );
    const subscription = pool.run$(1).subscribe();
    const signal = await started;
    subscription.unsubscribe();
    await pool.onIdle();
    expect(signal.aborted).toBe(true);
  });

  it('gives its place in the queue to the next value of switchMap', async () => {
    await using pool = createPool(exposeSolver(String), { size: 1, maxQueue: 0 });
    expect(await all(of(1, 2, 3).pipe(switchMap((value) => pool.run$(value))))).toEqual(['3']);
    await pool.onIdle();
    expect(latest(pool.status$)).toMatchObject({ done: 1, cancelled: 2 });
  });

  it('is limited by maxQueue', async () => {
    await using pool = createPool(exposeSolver(String), { size: 1, maxQueue: 2 });
    const calls = Array.from({ length: 20 }, (_, value) => lastValueFrom(pool.run$(value)).catch((error) => error));
    expect(await Promise.all(calls)).toEqual(['0', '1', '2', ...Array(17).fill(expect.any(QueueFullError))]);
  });

  it('errors with the reason of its signal, and leaves no listener on it', async () => {
    await using pool = openInline();
    const controller = new AbortController();
    const result$ = pool.run$(echo(1), { signal: controller.signal });
    expect(await all(result$)).toEqual([1]);
    result$.subscribe().unsubscribe();
    expect(getEventListeners(controller.signal, 'abort')).toEqual([]);

    const waiting = all(result$);
    controller.abort('enough');
    await expect(waiting).rejects.toBe('enough');
    await expect(all(result$)).rejects.toBe('enough');
  });

  it('errors with what run rejects with, and never throws', async () => {
    const pool = openInline();
    const failed = await all(pool.run$({ do: 'throw', message: 'no' })).catch((error) => error);
    expect(failed).toBeInstanceOf(TaskError);
    await expect(all(pool.run$(echo(1), { signal: 'soon' as never }))).rejects.toThrow(OptionError);
    const late$ = pool.run$(echo(1));
    await pool.close();
    await expect(all(late$)).rejects.toThrow(PoolClosedError);
  });

  it('emits in the async context of the subscriber', async () => {
    await using pool = openInline();
    const request = new AsyncLocalStorage<string>();
    const store$ = pool.run$(echo(1)).pipe(map(() => request.getStore()));
    expect(await Promise.all(['a', 'b'].map((id) => request.run(id, () => lastValueFrom(store$))))).toEqual(['a', 'b']);
  });
});

it.each(['run', 'run$'] as const)('%s names the remedy if it is passed on without its pool', async (method) => {
  await using pool = openInline();
  await expect(all(of({ do: 'echo' }).pipe(mapAsync(pool[method] as typeof pool.run)))).rejects.toMatchObject({
    code: 'REARGUARD_OPTION_ERROR',
    option: 'this',
    message: expect.stringContaining(`pass (task) => pool.${method}(task)`),
  });
});
