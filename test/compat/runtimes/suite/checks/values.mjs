import assert from 'node:assert/strict';
import { pullFrom, solveWith } from 'rearguard';
import { all, withSharedPool } from '../support.mjs';

const echo = (value) => ({ do: 'echo', value });

/** Smaller buffers are copied. */
const LARGE = 2 ** 17;

export const checks = {
  'values arrive as structuredClone copies them': () =>
    withSharedPool(async (pool) => {
      const circular = { name: 'circular' };
      circular.self = circular;
      const value = {
        map: new Map([['key', new Set([1, 2])]]),
        date: new Date(0),
        pattern: /a+/gi,
        big: 2n ** 70n,
        bytes: new Uint8Array([1, 2, 3]),
        nothing: undefined,
        notANumber: Number.NaN,
        circular,
      };
      assert.deepEqual(await pool.run(echo(value)), structuredClone(value));
    }),

  'shared memory stays shared': () =>
    withSharedPool(async (pool) => {
      const cells = new Int32Array(new SharedArrayBuffer(4));
      await Promise.all(Array.from({ length: 50 }, () => pool.run({ do: 'add', cells })));
      assert.equal(cells[0], 50);
    }),

  'a buffer is transferred to the worker and back, and is detached in the sender': () =>
    withSharedPool(async (pool) => {
      const bytes = new Uint8Array(LARGE).fill(1);
      const inverted = await pool.run({ do: 'invert', bytes }, { transferList: [bytes.buffer] });
      assert.deepEqual([inverted.length, inverted[0]], [LARGE, 254]);
      assert.equal(bytes.length, 0);
    }),

  'transferList transfers the buffers of a stream': () =>
    withSharedPool(async (pool) => {
      const tasks = [1, 2, 3].map((n) => ({ do: 'invert', bytes: new Uint8Array(LARGE).fill(n) }));
      const results$ = pullFrom(tasks).pipe(
        solveWith(pool, { ordered: true, transferList: ({ bytes }) => [bytes.buffer] }),
      );
      assert.deepEqual(
        (await all(results$)).map(([n]) => n),
        [254, 253, 252],
      );
      assert.deepEqual(
        tasks.map(({ bytes }) => bytes.length),
        [0, 0, 0],
      );
    }),

  'a small Buffer is copied instead of transferred, and stays a Buffer': () =>
    withSharedPool(async (pool) => {
      const text = `small, but longer than what is written letter by letter: \ud800 €`;
      const small = Buffer.from('small');
      const [bytes, same] = await pool.run(echo([small, text]), { transferList: [small.buffer] });
      assert.deepEqual([`${bytes}`, `${small}`, same], ['small', 'small', text]);
    }),

  'a small Buffer that a worker transfers arrives as well': () =>
    withSharedPool(async (pool) => {
      assert.equal(Buffer.from(await pool.run({ do: 'giveSmallBuffer' })).toString(), 'small');
    }),

  'a megabyte arrives unchanged': () =>
    withSharedPool(async (pool) => {
      const bytes = new Uint8Array(2 ** 20).map((_, n) => n);
      assert.deepEqual(await pool.run(echo(bytes)), bytes);
    }),
};
