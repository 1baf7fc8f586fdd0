import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { WorkerLostError } from 'rearguard';
import { outcomesOf, withPool } from '../support.mjs';

const isolation = 'process';
const echo = (value) => ({ do: 'echo', value });

/** Returns whether a process is running. A zombie keeps its id until it is reaped. */
function isAlive(pid) {
  try {
    return !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z ');
  } catch {
    return false;
  }
}

export const checks = {
  'a worker can be a separate process': async (ability) => {
    assert.notEqual(await withPool({ isolation }, (pool) => pool.run({ do: 'pid' })), process.pid);
    const needs = process.versions.deno ? 'needs `--allow-read --allow-write --allow-env --allow-run`' : 'yes';
    ability("worker processes: `isolation: 'process'`", needs);
  },

  'a signal that kills a worker process counts only against its running task': () =>
    withPool({ isolation }, async (pool) => {
      const tasks = Array.from({ length: 20 }, (_, n) => echo(n));
      const crash = { do: 'kill', signal: 'SIGKILL' };
      const outcomes = await outcomesOf(pool, [...tasks, crash, ...tasks], { maxCrashes: 2 });
      const [{ error, attempts }, ...others] = outcomes.sort((a, b) => b.attempts - a.attempts);
      assert.ok(error instanceof WorkerLostError, String(error));
      assert.deepEqual([error.task.do, error.signal, error.exitCode, attempts], ['kill', 'SIGKILL', undefined, 2]);
      assert.equal(others.length, 40);
      for (const { status, attempts } of others) assert.deepEqual([status, attempts], ['done', 1]);
    }),

  'when the process of a pool is killed, its worker process ends, even in a loop that never ends': async () => {
    const program = fileURLToPath(new URL('../programs/killed-pool.mjs', import.meta.url));
    const pool = spawn(process.execPath, [program, '', isolation], { stdio: ['ignore', 'pipe', 'inherit'] });
    const worker = Number(await once(pool.stdout, 'data'));
    assert.ok(isAlive(worker));
    pool.kill('SIGKILL');
    const limit = performance.now() + 20_000;
    while (isAlive(worker) && performance.now() < limit) await sleep(20);
    const isLeft = isAlive(worker);
    if (isLeft) process.kill(worker, 'SIGKILL');
    assert.equal(isLeft, false);
  },

  'shared memory in a task for a worker process is rejected': () =>
    withPool({ isolation }, async (pool) => {
      const cells = new Int32Array(new SharedArrayBuffer(4));
      const result = await pool.run({ do: 'add', cells }).catch((error) => error);
      assert.match(String(result), /task.cells is an Int32Array, which cannot share its memory with another process$/);
    }),
};
