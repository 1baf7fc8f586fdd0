// A worker that stops gracefully finishes its files, as a script would. It waits for nothing else.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { createPool, type PoolOptions, workerPool } from 'rearguard';
import { describe, expect, it, onTestFinished } from 'vitest';
import { all, report, type TestTask, typedFixture } from '../support/pools.js';
import { temporaryFolder } from '../support/programs.js';
import { warnings } from '../support/warnings.js';

const worker = typedFixture<TestTask, void>('workers/leaves-work.worker.mjs');
const newPath = () => join(temporaryFolder(), 'output');
const lineCount = (path: string) => readFileSync(path, 'utf8').split('\n').length - 1;
/** Longer than a test may take, so a test that passes has not waited for it. */
const stopTimeout = 600_000;
/** Compressing this takes far longer than stopping a worker. */
const bytes = 3_000_000;
const endlessLog = () => ({ do: 'log', path: newPath(), lines: Infinity });
const STILL_WRITING = { name: 'TeardownError', message: expect.stringMatching(/may be incomplete.*stopTimeout/) };

describe.each(['thread', 'process'] as const)('a %s that stops gracefully', (isolation) => {
  const runJob = (task: TestTask) => all(workerPool({ scheduler: [task], worker, isolation, size: 1, stopTimeout }));

  async function poolAfter(task: TestTask, options?: PoolOptions) {
    const pool = createPool(worker, { isolation, size: 1, stopTimeout, ...options });
    onTestFinished(() => pool.terminate());
    await pool.run(task);
    return pool;
  }

  describe.each([
    ['with nothing else open', false],
    ['beside a timer', true],
  ])('%s', (_, hasTimer) => {
    it('finishes the writes that nobody awaits before the job completes, without a warning', async () => {
      const warned = warnings();
      const path = newPath();
      await runJob({ do: 'log', path, lines: 20, hasTimer });
      expect(lineCount(path)).toBe(20);
      expect(warned).toEqual([]);
    });

    it('finishes a gzip stream before close resolves', async () => {
      const path = newPath();
      const pool = await poolAfter({ do: 'compress', path, bytes, hasTimer });
      await pool.close();
      expect(gunzipSync(readFileSync(path)).length).toBe(bytes);
    });
  });

  it('finishes its writes when it is recycled', async () => {
    const path = newPath();
    const pool = await poolAfter({ do: 'log', path, lines: 20 }, { recycle: { maxTasks: 1 } });
    await pool.run({ do: 'log', path, lines: 1 });
    await pool.close();
    expect(lineCount(path)).toBe(21);
  });

  it('makes close reject, without a warning, if it still writes after stopTimeout', async () => {
    const warned = warnings();
    const pool = await poolAfter(endlessLog(), { stopTimeout: 1_000 });
    await expect(pool.close()).rejects.toMatchObject(STILL_WRITING);
    expect(warned).toEqual([]);
  });

  it('does not wait for an open connection or a timer', async () => {
    const warned = warnings();
    const server = createServer((socket) => socket.on('error', () => undefined).resume()).listen(0, '127.0.0.1');
    await once(server, 'listening');
    onTestFinished(() => server[Symbol.asyncDispose]());
    const pool = await poolAfter({ do: 'connect', port: (server.address() as AddressInfo).port, hasTimer: true });
    await pool.close();
    expect(warned).toEqual([]);
  });

  it('waits for a thread of its own only while that works', async () => {
    const warned = warnings();
    const path = newPath();
    await runJob({ do: 'askHelper', path, lines: 120 });
    expect(lineCount(path)).toBe(120);
    expect(warned).toEqual([]);
  });

  it("fails no job with a timer's error, if it uses no file", async () => {
    const path = newPath();
    await expect(runJob({ do: 'beat', path })).resolves.toHaveLength(1);
    expect(readFileSync(path, 'utf8')).toBe('thrown');
  });

  it("fails the job with a timer's error, if it uses a file", async () => {
    await expect(runJob({ do: 'beat', path: newPath(), usesFile: true })).rejects.toMatchObject({
      name: 'TeardownError',
      message: expect.stringContaining('the client is closed'),
    });
  });

  it('makes close reject if a write fails after the stop', async () => {
    const pool = await poolAfter({ do: 'compressAndFail', path: newPath(), bytes });
    await expect(pool.close()).rejects.toMatchObject({
      name: 'UnhandledRejectionError',
      message: expect.stringContaining('ENOENT'),
    });
  });
});

describe('a worker that still writes after stopTimeout', () => {
  const options = { size: 1, stopTimeout: 1_000 };

  it('fails its job, after the results', async () => {
    const { results, failure } = await report(workerPool({ scheduler: [endlessLog()], worker, ...options }));
    expect(results).toHaveLength(1);
    expect(failure?.error).toMatchObject(STILL_WRITING);
  });

  it('warns if it was recycled, and the pool goes on until close rejects', async () => {
    const warned = warnings();
    const pool = createPool(worker, { ...options, recycle: { maxTasks: 1 } });
    onTestFinished(() => pool.terminate());
    await pool.run(endlessLog());
    await expect.poll(() => warned).toMatchObject([[STILL_WRITING.message, { code: 'REARGUARD_TEARDOWN_FAILED' }]]);
    await pool.run({ do: 'log', path: newPath(), lines: 0 });
    await expect(pool.close()).rejects.toMatchObject(STILL_WRITING);
  });
});
