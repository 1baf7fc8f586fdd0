import { createPool, type Pool, pullFrom, solveWith } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { transfer } from 'rearguard/worker';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { all, fixture } from '../../support/pools.js';

const NUMBERS = [...Array(300).keys()];

/** The whole underlying buffer of each received view. */
const memoryOf = (views: unknown[]) =>
  (views as Int32Array[]).map(({ buffer }) =>
    buffer.byteLength > 4 ? `${buffer.byteLength} bytes` : new Int32Array(buffer)[0],
  );

describe('a view of the memory of WebAssembly', () => {
  let pool: Pool<unknown, unknown>;
  beforeAll(() => {
    pool = createPool(fixture('webassembly.worker.mjs'), { size: 1 });
  });
  afterAll(() => pool.close());

  it.each([
    ['returned', NUMBERS],
    ['yielded', NUMBERS],
    // This exceeds the limit on results in flight, so some have to wait in the worker.
    ['emitted', [NUMBERS.length]],
  ])('that is %s with `transfer` is sent without the rest of the memory', async (solver, tasks) => {
    expect(memoryOf(await all(pullFrom(tasks).pipe(solveWith(pool.solver(solver), { ordered: true }))))).toEqual(
      NUMBERS,
    );
  });

  it('fails its task if the memory has grown since, and the error says so', async () => {
    await expect(pool.solver('grown').run(1)).rejects.toThrow(/result\.view .* WebAssembly memory has grown/);
  });
});

it('views that together cover most of a buffer are transferred with it', async () => {
  const worker = inlineWorker((_: number) => {
    const bytes = new Uint8Array(4 * 2 ** 16);
    const planes = [0, 1, 2].map((at) => bytes.subarray(at * 2 ** 16, (at + 1) * 2 ** 16));
    return transfer(planes, [bytes.buffer]);
  });
  const pool = createPool(worker, { size: 1 });
  expect((await pool.run(0)).map(({ byteOffset }) => byteOffset)).toEqual([0, 2 ** 16, 2 * 2 ** 16]);
  await pool.close();
});
