import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { errorOf, status, withPool } from '../support.mjs';

const worker = new URL('../workers/leaves-work.mjs', import.meta.url);
const newPath = (...names) => join(mkdtempSync(join(tmpdir(), 'log-')), ...names);

async function assertFailsWithWrite(pool) {
  const error = await errorOf(pool.close());
  assert.deepEqual([error.name, error.cause?.code], ['UnhandledRejectionError', 'ENOENT']);
}

export const checks = {
  'a worker that stops finishes the writes that nobody awaits': () =>
    withPool(
      { stopTimeout: 25_000 },
      async (pool) => {
        const path = newPath('log');
        await pool.run({ do: 'log', path, lines: 2_000 });
        await pool.close();
        assert.equal(readFileSync(path, 'utf8').split('\n').length - 1, 2_000);
      },
      worker,
    ),

  'an open timer fails no close, even if it throws, but Bun and Deno warn at stopTimeout': () =>
    withPool(
      { stopTimeout: 1_000 },
      async (pool) => {
        const codes = [];
        const note = ({ code }) => codes.push(code);
        process.on('warning', note);
        await pool.run({ do: 'beat' });
        await pool.close();
        await new Promise((resolve) => setImmediate(resolve));
        process.off('warning', note);
        assert.deepEqual(codes, process.versions.bun || process.versions.deno ? ['REARGUARD_WORKER_STILL_BUSY'] : []);
      },
      worker,
    ),

  'a failed write that nobody awaits makes a later close reject': () =>
    withPool(
      {},
      async (pool) => {
        await pool.run({ do: 'log', path: newPath('missing', 'log'), lines: 1 });
        await status(pool, ({ lostWorkers }) => lostWorkers === 1);
        await assertFailsWithWrite(pool);
      },
      worker,
    ),

  'a write that fails while its worker stops makes close reject': () =>
    withPool(
      {},
      async (pool) => {
        await pool.run({ do: 'logAfterTeardown', path: newPath('missing', 'log'), lines: 1 });
        await assertFailsWithWrite(pool);
      },
      worker,
    ),
};
