// An incremental job replaces the workers of a lasting pool, because they keep the code and the data that they have read.
import { readdirSync } from 'node:fs';
import { createPool, type PoolOptions } from 'rearguard';
import { identity, Subject } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { incrementalProject, workerOf } from '../../../support/incremental-project.js';
import { saving } from '../../../support/journaled.js';
import { all } from '../../../support/pools.js';
import { solveOn } from '../../../support/solve-on.js';
import { waitUntil } from '../../../support/wait-for.js';

/** It reads the title once. The task `held` lasts until the file `released` exists. */
const WORKER = workerOf(
  `async (task) => {
  while (task === 'held' && !fs.existsSync(at('released'))) await setTimeout(5);
  return (task.endsWith('.txt') ? read(task) : task) + ' ' + (title ??= read('title.txt'));
}`,
  "import { setTimeout } from 'node:timers/promises';\nlet title;",
);
const FILES = { 'worker.mjs': WORKER, 'title.txt': 'old', 'a.txt': 'a', 'b.txt': 'b' };

async function newPool(options: PoolOptions) {
  const project = incrementalProject(FILES);
  const pool = createPool<string, string>(project.worker, options);
  onTestFinished(() => pool.terminate());
  await pool.waitUntilReady();
  const build = (tasks: string[], name = 'job.journal') =>
    all(solveOn(pool, tasks, { journal: project.journal({}, project.at(name)) }).pipe(saving()));
  /** Starts a call that lasts until `release`. */
  async function hold() {
    const result = pool.run('held');
    await waitUntil(() => pool.status.inFlight > 0);
    return { result, release: () => project.write({ released: '' }) };
  }
  return { ...project, pool, build, hold };
}

it('runs a job on workers that have the current code and data, and sees what they read', async () => {
  const { pool, build, write } = await newPool({ size: 1 });
  expect(await pool.run('call')).toBe('call old');
  write({ 'title.txt': 'new' });
  expect([await build(['a.txt']), await build(['a.txt'])]).toEqual([['a new'], []]);
  write({ 'title.txt': 'newer' });
  expect(await build(['a.txt'])).toEqual(['a newer']);
  write({ 'worker.mjs': workerOf('read') });
  const built = build(['a.txt']);
  // Without other work, the pool has no reason to exceed its size.
  expect([pool.status.workers.length, await built]).toEqual([1, ['a']]);
});

it('keeps the reads of two jobs apart that run at once', async () => {
  const { build, write, at } = await newPool({ size: 1 });
  const both = () => Promise.all([build([at('a.txt'), at('b.txt')]), build([at('b.txt')], 'second.journal')]);
  expect([await both(), await both()]).toEqual([
    [['a old', 'b old'], ['b old']],
    [[], []],
  ]);
  write({ 'b.txt': 'B' });
  expect(await both()).toEqual([['B old'], ['B old']]);
});

describe('the other work of the pool', () => {
  it.each([
    { size: 2, concurrencyPerWorker: 1 },
    { size: 1, concurrencyPerWorker: 2 },
  ])('loses nothing, and its endless task holds nothing up: %o', async (options) => {
    const { pool, build, hold } = await newPool(options);
    const held = await hold();
    const tasks$ = new Subject<string>();
    const other = all(solveOn(pool, tasks$, { ordered: true }));
    tasks$.next('before');
    const built = build(['a.txt']);
    const call = pool.run('call');
    tasks$.next('during');
    expect([await built, await call]).toEqual([['a old'], 'call old']);
    tasks$.next('after');
    tasks$.complete();
    held.release();
    expect(await other).toEqual(['before old', 'during old', 'after old']);
    expect(await held.result).toBe('held old');
    await waitUntil(() => pool.status.workers.length === options.size);
  });

  it.each([1, 2])('keeps the old code if the new code is broken, which fails only the job: size %i', async (size) => {
    const { pool, build, write } = await newPool({ size });
    const tasks$ = new Subject<string>();
    const other = all(solveOn(pool, tasks$));
    write({ 'worker.mjs': 'export default (' });
    await expect(build(['a.txt'])).rejects.toMatchObject({ name: 'SpawnError' });
    tasks$.next('task');
    tasks$.complete();
    expect([await other, await pool.run('call')]).toEqual([['task old'], 'call old']);
    write({ 'worker.mjs': workerOf('read') });
    expect(await build(['a.txt'])).toEqual(['a']);
  });
});

it('keeps two incremental jobs at once up to date', async () => {
  const { build, write } = await newPool({ size: 1 });
  const buildBoth = () => Promise.all([build(['a.txt']), build(['b.txt'], 'other.journal')]);
  expect(await buildBoth()).toEqual([['a old'], ['b old']]);
  write({ 'b.txt': 'B' });
  expect(await buildBoth()).toEqual([[], ['B old']]);
  write({ 'title.txt': 'new' });
  expect(await buildBoth()).toEqual([['a new'], ['B new']]);
});

it('records the reads of a job that is under way when another one replaces its workers', async () => {
  const { pool, build, write, journal } = await newPool({ size: 1 });
  async function* pages(): AsyncGenerator<string> {
    yield 'a.txt';
    await build(['other'], 'other.journal');
    yield 'b.txt';
  }
  expect(await all(solveOn(pool, pages, { journal: journal() }).pipe(saving()))).toEqual(['a old', 'b old']);
  write({ 'b.txt': 'B' });
  expect(await build(['a.txt', 'b.txt'])).toEqual(['B old']);
});

it.each(['close', 'terminate'] as const)('leaves nothing stale after %s during the replacement', async (end) => {
  const { pool, build, write, home, job, unlocked } = await newPool({ size: 2 });
  const built = build(['a.txt']).catch(identity);
  expect(pool.status.workers.map(({ state }) => state)).toContain('stopping');
  await Promise.all([pool[end](), built]);
  await unlocked();
  expect(readdirSync(home).filter((name) => !(name in FILES))).toEqual(['job.journal']);
  write({ 'title.txt': 'new' });
  expect(await all(job(['a.txt']).pipe(saving()))).toEqual(['a new']);
});
