import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { createPool, type PoolOptions } from 'rearguard';
import { describe, expect, it, onTestFinished } from 'vitest';
import { folder } from '../../support/journaled.js';
import { fixture } from '../../support/pools.js';
import { start } from '../../support/programs.js';

function open(worker: URL | (() => Worker), options: PoolOptions = {}) {
  const pool = createPool<unknown, unknown>(worker, { size: 1, ...options });
  onTestFinished(() => pool.terminate().catch(() => undefined));
  return pool;
}

describe.each(['thread', 'process'] as const)('a worker in a %s', (isolation) => {
  it('can read workerData while its file loads', async () => {
    expect(await open(fixture('worker-data.mjs'), { isolation, workerData: { factor: 2 } }).run(21)).toBe(42);
  });

  it('reports that its path is a directory', async () => {
    const worker = fixture('typescript');
    await expect(open(worker, { isolation }).run(1)).rejects.toMatchObject({
      name: 'SpawnError',
      message: `Worker file not found: ${fileURLToPath(worker)} is a directory without an index.js`,
    });
  });

  it('reports the path of a missing file', async () => {
    const worker = fixture('no-such.worker.mjs');
    await expect(open(worker, { isolation }).run(1)).rejects.toMatchObject({
      name: 'SpawnError',
      message: `Worker file not found: ${fileURLToPath(worker)}`,
    });
  });
});

it('finds the index file of a directory', async () => {
  const directory = folder();
  writeFileSync(join(directory, 'index.js'), 'module.exports = (n) => 2 * n;');
  expect(await open(pathToFileURL(directory)).run(21)).toBe(42);
});

it('finds the TypeScript source for a .js URL, and compiles it under Vitest', async () => {
  expect(await open(fixture('typescript/double.worker.js')).run(21)).toBe(42);
});

it('starts threads from a program that is given with --input-type', async () => {
  const program = `import { createPool } from 'rearguard';
    console.log(await createPool(new URL('${fixture('plain.worker.mjs')}'), { size: 1 }).run(4));`;
  expect(await start('node', ['--input-type=module', '--eval', program]).ended).toMatchObject({ stdout: '5\n' });
});

it('accepts Transfer of threads.js as the result of a solver', async () => {
  const pool = open(fixture('threads-js/transfer.worker.mjs'));
  expect(await pool.run('take')).toHaveProperty('byteLength', 2 ** 18);
  expect(await pool.run('measure')).toBe(0);
});

it('rejects workerData that cannot reach the threads.js worker of a factory', async () => {
  const pool = open(() => new Worker(fixture('threads-js/late.worker.cjs')), { workerData: 1 });
  await expect(pool.run(1)).rejects.toThrow('pass it to new Worker() instead');
});
