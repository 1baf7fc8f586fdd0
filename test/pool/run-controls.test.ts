import { workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { all } from '../support/pools.js';

describe('broadcast of workerPool', () => {
  it('reaches the active run and all later ones, before their tasks', () =>
    inVirtualTime(async () => {
      let heard: unknown[] = [];
      let tasks$ = new Subject<number>();
      const worker = inlineWorker((_: number) => heard.join(), {
        setup: () => {
          heard = [];
        },
        onBroadcast: (message) => heard.push(message),
      });
      const pool$ = workerPool({ scheduler: () => tasks$, worker, size: 1 });
      const runWith = async (message: string) => {
        tasks$ = new Subject();
        const results = all(pool$);
        await wait(10);
        pool$.broadcast(message);
        tasks$.next(1);
        tasks$.complete();
        return results;
      };
      const first = ['before'];
      pool$.broadcast(first);
      first.push('changed');
      expect(await runWith('during')).toEqual(['before,during']);
      pool$.broadcast('after');
      expect(await runWith('again')).toEqual(['before,during,after,again']);
      expect(() => pool$.broadcast(() => 1)).toThrow('message must be cloneable');
    }));
});

describe('recycleWorkers of workerPool', () => {
  const scheduler = Array.from({ length: 40 }, (_, index) => index);
  const slowly = (task: number) => wait(1_000).then(() => task);

  it('replaces workers after the input has ended, and starts none outside a run', () =>
    inVirtualTime(async () => {
      let started = 0;
      const pool$ = workerPool({
        scheduler,
        worker: inlineWorker(slowly, { setup: () => started++ }),
        size: 2,
        ordered: true,
      });
      await pool$.recycleWorkers();
      expect(started).toBe(0);
      const results = all(pool$);
      await wait(1_500);
      await pool$.recycleWorkers();
      expect(started).toBe(4);
      expect(await results).toEqual(scheduler);
      await pool$.recycleWorkers();
      expect(started).toBe(4);
    }));

  it('rejects if no successor starts, and the run goes on', () =>
    inVirtualTime(async () => {
      let started = 0;
      const setup = () => {
        if (++started > 2) throw new Error('broken');
      };
      const pool$ = workerPool({ scheduler, worker: inlineWorker(slowly, { setup }), size: 2, ordered: true });
      const results = all(pool$);
      await wait(1_500);
      await expect(pool$.recycleWorkers()).rejects.toMatchObject({ name: 'SpawnError' });
      expect(await results).toEqual(scheduler);
    }));

  it('can be awaited in a callback, up to the last result', () =>
    inVirtualTime(async () => {
      const processResult = (): Promise<void> => pool$.recycleWorkers();
      const pool$ = workerPool({ scheduler, worker: inlineWorker(slowly), size: 2, processResult });
      expect(await all(pool$)).toHaveLength(40);
    }));
});
