// On a file system with times in whole seconds, an edit right after a read can leave a file's size and times alone.
import fs from 'node:fs';
import { runInThisContext } from 'node:vm';
import { afterEach, expect, it, vi } from 'vitest';
import { incrementalProject, workerOf } from '../../../../support/incremental-project.js';

const CHANGED_AT = Date.UTC(2020, 0);

/** A script that gives every file the same time of change. */
const FREEZE_TIMES = `{
  const { statSync } = process.getBuiltinModule('node:fs');
  Object.defineProperties(Object.getPrototypeOf(statSync('.', { bigint: true })), {
    ctimeMs: { set() {}, get: () => ${CHANGED_AT}n },
    ctimeNs: { set() {}, get: () => ${CHANGED_AT}000000n + BigInt(process.env.FRACTION_NS ?? 0) },
  });
}`;
runInThisContext(FREEZE_TIMES);
afterEach(() => vi.unstubAllEnvs());

const HEAD = `${FREEZE_TIMES}
  let now = ${CHANGED_AT} + Number(process.env.AGE_MS);
  Date.now = () => now;`;

const page = (letter: string): string => letter.repeat(512);
const DAY = 86_400_000;

function project(solver: string, name = 'data.bin') {
  const { build, write, at } = incrementalProject({ 'worker.mjs': workerOf(solver, HEAD), [name]: page('a') });
  /** Runs the job when the files are this old. */
  function runAt(age: number, task: unknown = at(name)): Promise<unknown[]> {
    vi.stubEnv('AGE_MS', String(age));
    return build([task]);
  }
  return { runAt, write, at };
}

it.each([
  ['names', undefined],
  ['does not name', 1],
])('repeats a task once that has read a new, unhashed file which it %s', async (_, task) => {
  const { runAt, write } = project("() => read('data.bin')[0]");
  expect(await runAt(1999, task)).toEqual(['a']);
  write({ 'data.bin': page('b') });
  expect([await runAt(DAY, task), await runAt(2 * DAY, task)]).toEqual([['b'], []]);
});

it('repeats the task even if the next run starts in the same second', async () => {
  const { runAt, write } = project('(path) => read(path)[0]');
  await runAt(100);
  write({ 'data.bin': page('b') });
  expect(await runAt(200)).toEqual(['b']);
});

it('counts from the start of a long task, if only native code reads its file', async () => {
  const { runAt } = project('() => { now += 60_000; return 1; }');
  expect([await runAt(100), await runAt(DAY), await runAt(2 * DAY)]).toEqual([[1], [1], []]);
});

it.each([
  ['the file is older', 2000, '0'],
  ["the file's time is far ahead of the clock", -DAY, '0'],
  ['its time has a fraction', 100, '1'],
])('repeats nothing if %s', async (_, age, fraction) => {
  vi.stubEnv('FRACTION_NS', fraction);
  const { runAt } = project('(path) => read(path)[0]');
  expect([await runAt(age), await runAt(DAY)]).toEqual([['a'], []]);
});

it('repeats nothing for a hashed file, even if the worker has looked at it first', async () => {
  const { runAt } = project("() => fs.existsSync(at('data.txt')) && read('data.txt')[0]", 'data.txt');
  expect([await runAt(100, 1), await runAt(DAY, 1)]).toEqual([['a'], []]);
});

it('repeats nothing for a file that the task has rewritten', async () => {
  const { runAt, at } = project('(path) => { fs.writeFileSync(path, read(path).toUpperCase()); return 1; }');
  expect([await runAt(100), await runAt(DAY)]).toEqual([[1], []]);
  expect(fs.readFileSync(at('data.bin'), 'utf8')).toBe(page('A'));
});
