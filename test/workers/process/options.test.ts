import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { createPool, type OptionError } from 'rearguard';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { anyWorker, closed, fixture, open } from '../../support/pools.js';

expectNothingLeftBehind();

it('a worker process has its own environment and flags', async () => {
  const pool = open({ size: 1, env: { COLOUR: 'green' }, execArgv: ['--stack-trace-limit=3'] });
  const there = await pool.run({ do: 'environment' });
  expect(there).toMatchObject({ env: 'green' });
  expect(there).toMatchObject({ flags: expect.arrayContaining(['--stack-trace-limit=3']) });
  expect(there).not.toMatchObject({ pid: process.pid });
  await closed(pool);
});

it('is replaced when it uses more memory than recycle.maxRssMb', async () => {
  const pool = open({ size: 1, recycle: { maxRssMb: 1 } });
  const first = (await pool.run({ do: 'environment' })) as { pid: number };
  let next = first;
  while (next.pid === first.pid) next = (await pool.run({ do: 'environment' })) as { pid: number };
  expect(await closed(pool)).toMatchObject({ lostWorkers: 0 });
});

it('reports that it cannot start because too many files are open', () => {
  const program = fileURLToPath(fixture('no-descriptors.mjs'));
  const limited = spawnSync('sh', ['-c', 'ulimit -n 100; exec "$0" "$1"', process.execPath, program]);
  expect(String(limited.stdout)).toMatch(/^SpawnError .* EMFILE/);
});

const refused = (options: object, worker: unknown = anyWorker): OptionError => {
  try {
    createPool(worker as URL, options);
  } catch (error) {
    return error as OptionError;
  }
  throw new Error('was accepted');
};

it.each([
  [{ recycle: { maxRssMb: 100 }, isolation: 'thread' }, 'recycle.maxRssMb', /needs isolation: 'process'/],
  [{ env: { UV_THREADPOOL_SIZE: '32' }, isolation: 'thread' }, 'env.UV_THREADPOOL_SIZE', /share one thread pool/],
  [{ isolation: 'fork' }, 'isolation', /must be one of thread, process: got "fork"/],
])('rejects %j', (options, option, message) => {
  expect(refused(options)).toMatchObject({ name: 'OptionError', option, message: expect.stringMatching(message) });
});

it('rejects a worker that is not a file', () => {
  const data = new URL('data:text/javascript,0');
  for (const worker of [() => undefined, data])
    expect(refused({ isolation: 'process' }, worker)).toMatchObject({
      option: 'isolation',
      message: expect.stringMatching(/needs a worker file/),
    });
});

/** The file that a worker process shares with its pool. */
const LEASE_FILE = /^rearguard-[\da-f-]{36}$/;

it('leaves no file behind', async () => {
  const folders = [tmpdir(), '/dev/shm'].filter((folder) => existsSync(folder));
  const files = (): string[] => folders.flatMap((at) => readdirSync(at)).filter((name) => LEASE_FILE.test(name));
  const pool = open();
  await pool.run({ do: 'echo' });
  expect(files()).toEqual([]);
  await closed(pool);
});
