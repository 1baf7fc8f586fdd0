import { createPool, OptionError, SpawnError, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { all } from '../support/pools.js';

/** A worker for a pool of one. Each task returns the messages that it has received. */
function listener() {
  let heard: unknown[] = [];
  return inlineWorker((_: number) => heard, {
    setup() {
      heard = [];
    },
    onBroadcast(message) {
      if (message === 'invalid') throw new Error('invalid message');
      heard.push(message);
    },
  });
}

describe('the key of a broadcast', () => {
  it.each(['config', '', '__proto__'])('"%s" replaces a message only for later workers, in the order of calls', (key) =>
    inVirtualTime(async () => {
      const pool = createPool(listener(), { size: 1 });
      await pool.waitUntilReady();
      pool.broadcast('old', { key });
      pool.broadcast('a', {});
      pool.broadcast('b', { key: 'other' });
      pool.broadcast('new', { key });
      pool.broadcast('c', { key: undefined });
      expect(await pool.run(0)).toEqual(['old', 'a', 'b', 'new', 'c']);
      await pool.recycleWorkers();
      expect(await pool.run(0)).toEqual(['a', 'b', 'new', 'c']);
      await pool.close();
    }),
  );

  it('lets a pool recover from a message that its hook refuses', () =>
    inVirtualTime(async () => {
      const pool = createPool(listener(), { size: 1 });
      pool.broadcast('invalid', { key: 'config' });
      await expect(pool.run(0)).rejects.toThrow(SpawnError);
      pool.broadcast('valid', { key: 'config' });
      await wait(60_000);
      expect(await pool.run(0)).toEqual(['valid']);
      await pool.close();
    }));

  it('replaces a message in the active run of workerPool, and in later runs', () =>
    inVirtualTime(async () => {
      const tasks$ = new Subject<number>();
      const sources = [tasks$, [0]];
      const pool$ = workerPool({ scheduler: () => sources.shift() ?? [], worker: listener(), size: 1 });
      pool$.broadcast('old', { key: 'config' });
      pool$.broadcast('a');
      const results = all(pool$);
      tasks$.next(0);
      await wait(10);
      pool$.broadcast('new', { key: 'config' });
      await pool$.recycleWorkers();
      tasks$.next(0);
      tasks$.complete();
      expect(await results).toEqual([
        ['old', 'a'],
        ['a', 'new'],
      ]);
      expect(await all(pool$)).toEqual([['a', 'new']]);
    }));

  it.each([
    ['new', { key: 1 }, 'key must be a string: got 1'],
    ['new', { key: null }, 'key must be a string: got null'],
    ['new', { keys: 'config' }, 'unknown option "keys"'],
    ['new', 'config', 'options must be an object'],
    [() => 'new', { key: 'config' }, 'message must be cloneable'],
  ])('changes nothing if the call is invalid: %s, %j', (message, options, reason) =>
    inVirtualTime(async () => {
      const pool = createPool(listener(), { size: 1 });
      const pool$ = workerPool({ scheduler: [0], worker: listener(), size: 1 });
      for (const target of [pool, pool$]) {
        target.broadcast('old', { key: 'config' });
        const call = () => target.broadcast(message, options as never);
        expect(call).toThrow(OptionError);
        expect(call).toThrow(reason);
      }
      expect(await pool.run(0)).toEqual(['old']);
      expect(await all(pool$)).toEqual([['old']]);
      await pool.close();
    }),
  );
});
