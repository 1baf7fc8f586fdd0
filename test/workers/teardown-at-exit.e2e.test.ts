// The workers of a pool that nobody closes stop gracefully before the process exits.
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { fixture } from '../support/pools.js';
import { start, temporaryFolder } from '../support/programs.js';

const PROGRAM = fileURLToPath(fixture('workers/unclosed-pool.mjs'));
const upTo = (count: number) => [...Array(count).keys()];

/** Runs a program of the fixture. Returns how it has ended, and the rows that its workers have saved, sorted. */
async function run(name: string, isolation = 'thread') {
  const folder = temporaryFolder();
  const ending = await start('node', [PROGRAM, name, isolation], folder).ended;
  const path = join(folder, 'rows.txt');
  const lines = statSync(path, { throwIfNoEntry: false })?.isFile()
    ? readFileSync(path, 'utf8').split('\n').slice(0, -1)
    : [];
  return { ...ending, rows: lines.map(Number).sort((a, b) => a - b) };
}

describe.each(['thread', 'process'])('each %s of an unclosed pool', (isolation) => {
  it('runs teardown once before the program exits', async () => {
    expect(await run('forgets', isolation)).toEqual({ code: 0, stdout: '', stderr: '', rows: upTo(100) });
  });

  it('finishes its files, even without a teardown', async () => {
    const stdout = `${upTo(30).join('\n')}\n`;
    expect(await run('unawaited writes', isolation)).toMatchObject({ code: 0, stdout, stderr: '' });
  });

  it.each(['before', 'after'])('first serves a beforeExit hook that was added %s the pool', async (order) => {
    expect(await run(`hook ${order} the pool`, isolation)).toEqual({
      code: 0,
      stdout: '2 rows in this worker\n',
      stderr: '',
      rows: [0, 1],
    });
  });
});

it("eleven unclosed pools all run teardown, without Node's warning of too many listeners", async () => {
  expect(await run('many pools')).toEqual({ code: 0, stdout: '', stderr: '', rows: upTo(11) });
});

it.each([
  ['failing teardown', 1],
  ['logs rejections', 1],
  ['logs rejections and has an exit code', 7],
])('a teardown that fails at the exit fails the program: %s', async (name, code) => {
  const stderr = expect.stringMatching(/TeardownError: .*EISDIR/);
  expect(await run(name)).toMatchObject({ code, stderr });
});

it('an inline worker runs its teardown before the program exits', async () => {
  expect(await run('inline')).toEqual({ code: 0, stdout: '', stderr: '', rows: [0] });
});

it('a worker that still writes after stopTimeout fails the program', async () => {
  const stderr = expect.stringMatching(/TeardownError: .*may be incomplete.*stopTimeout/);
  expect(await run('endless writes')).toMatchObject({ code: 1, stderr });
});

it('an unhandled rejection in a worker fails the program', async () => {
  const stderr = expect.stringMatching(/UnhandledRejectionError: .*ENOENT/);
  expect(await run('failing write')).toMatchObject({ code: 1, stderr });
});

it('a worker that is being recycled runs its teardown before the program exits', async () => {
  expect(await run('recycles')).toEqual({ code: 0, stdout: '', stderr: '', rows: [0] });
});

it('a pool without workers has no listener, which would keep it in memory', async () => {
  expect(await run('shrinks')).toMatchObject({ code: 0, stdout: '1\n0\n', stderr: '' });
});

it('open pools share one beforeExit listener, and leave none after close and terminate', async () => {
  expect(await run('closes')).toMatchObject({ code: 0, stdout: '1\n0\n', stderr: '' });
});

it('a permanent beforeExit hook runs three times', async () => {
  expect(await run('permanent hook')).toMatchObject({ code: 0, stdout: 'beforeExit\n'.repeat(3), stderr: '' });
});

describe('a call that comes while the workers stop', () => {
  it('gets a new worker if it is from a beforeExit hook', async () => {
    const stdout = '1 rows in this worker\n';
    expect(await run('hook that calls later')).toEqual({ code: 0, stdout, stderr: '', rows: [0, 1] });
  });

  it.each(['timer', 'timer that is faster than its tasks', 'timer for two pools', 'timer beside a hook'])(
    "does not keep the process alive if it is from an unref'd %s",
    async (name) => {
      expect(await run(name)).toMatchObject({ code: 0, stderr: '' });
    },
  );

  it('runs if something else keeps the process alive', async () => {
    expect(await run('goes on')).toMatchObject({ code: 0, stdout: '1\n', stderr: '' });
  });
});
