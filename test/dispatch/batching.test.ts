import { createPool } from 'rearguard';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, latest, typedFixture } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

interface Job {
  readonly id: number;
  readonly way: unknown;
}

const open = () => createPool(typedFixture<Job, Job>('mixed-results.worker.mjs'), { size: 1 });
const jobs = (count: number): Job[] => Array.from({ length: count }, (_, id) => ({ id, way: null }));

it('a task that differs from the thousands around it gets its own outcome', async () => {
  const pool = open();
  const tasks = jobs(9_000);
  const ways = ['throw', 'exit', 'child', 'promise', 'transfer', -0, new Map([[1, 2]]), 'iterator'];
  for (const [at, way] of ways.entries()) tasks[1_111 * (at + 1)] = { id: 1_111 * (at + 1), way };
  tasks[5_000] = new Proxy({ id: 5_000, way: null }, {});
  const failed: number[] = [];
  const results = await all(
    solveOn(pool, tasks, { maxCrashes: 1, deadLetters: { next: ({ index }) => failed.push(index) } }),
  );
  await pool.close();
  expect(failed.sort()).toEqual([1_111, 2_222, 5_000]);
  const expected = [{ id: -3_333, way: null }, ...tasks.filter(({ id }) => !failed.includes(id))];
  expect(results.sort((a, b) => a.id - b.id)).toEqual(expected);
});

it('calls that share messages get their own results, are counted immediately, and are finished by close()', async () => {
  const pool = open();
  const tasks = jobs(4);
  const callAll = () => Promise.all(tasks.map((task) => pool.run(task)));
  for (let round = 0; round < 500; round++) expect(await callAll()).toEqual(tasks);
  const last = tasks.slice(2).map((task) => pool.run(task));
  const { pulled } = latest(pool.status$);
  await pool.close();
  expect([pulled, await Promise.all(last)]).toEqual([2_002, tasks.slice(2)]);
});

it('a large buffer round-trips, and stays usable', async () => {
  const pool = open();
  const bytes = Buffer.alloc(5_000_000, 'abc').subarray(1);
  const { way } = await pool.run({ id: 0, way: bytes });
  await pool.close();
  expect([bytes.length, bytes.equals(way as Uint8Array)]).toEqual([4_999_999, true]);
});

it('a call to an idle pool captures its task immediately, even if calls are batched', async () => {
  const pool = open();
  await pool.run({ id: 0, way: null });
  for (let round = 0; round < 500; round++) {
    const way = round % 50 === 49 ? [0] : null;
    const task = { id: 0, way };
    const first = pool.run(task);
    task.id = 1;
    way?.push(1);
    const [result] = await Promise.all([first, ...jobs(3).map((job) => pool.run(job))]);
    expect(result).toEqual({ id: 0, way: way && [0] });
  }
  await pool.close();
});
