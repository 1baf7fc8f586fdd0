import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { pullFrom, solveWith, WorkerLostError } from 'rearguard';
import { all, collector, errorOf, status, withPool } from '../support.mjs';

const isNode = !process.versions.bun && !process.versions.deno;
const echo = (value) => ({ do: 'echo', value });
const resourceLimits = { maxOldGenerationSizeMb: 40 };

/** Runs a program in a process of its own, with flags of Node. Returns what it printed. */
function printedBy(program, ...flags) {
  const file = fileURLToPath(new URL(`../programs/${program}`, import.meta.url));
  const { stdout, stderr } = spawnSync(process.execPath, ['--no-warnings', ...flags, file], { encoding: 'utf8' });
  return stdout + stderr;
}

export const checks = {
  'a worker over its maxHeapMb is replaced, and no task is lost': () =>
    withPool({ recycle: { maxHeapMb: 1 } }, async (pool) => {
      const first = await pool.run({ do: 'facts' });
      // More than the heap of any worker at its start, so the first answers lead to a replacement.
      await status(pool, ({ workers }) => workers.every(({ id }) => id > first.workerId));
      assert.equal((await all(pullFrom([echo(1)]).pipe(solveWith(pool))))[0], 1);
      assert.equal((await status(pool)).lostWorkers, 0);
    }),

  'a worker that exceeds its memory limit crashes, and the process survives': async (ability) => {
    ability('`resourceLimits`', isNode ? 'yes' : '`OptionError`');
    if (!isNode) {
      const error = await errorOf(withPool({ resourceLimits }, (pool) => pool.run(echo(1))));
      assert.match(String(error), /^OptionError: resourceLimits .*: use recycle: \{ maxHeapMb \}/);
      return;
    }
    const letters = collector();
    const tasks = [echo(1), { do: 'outgrow', by: 'a map' }, echo(2), { do: 'outgrow', by: 'lists' }, echo(3)];
    const results = await withPool({ resourceLimits }, (pool) =>
      all(pullFrom(tasks).pipe(solveWith(pool, { maxCrashes: 1, deadLetters: letters }))),
    );
    assert.deepEqual(results.sort(), [1, 2, 3]);
    assert.equal(letters.values.length, 2);
    for (const { error } of letters.values) {
      assert.ok(error instanceof WorkerLostError, String(error));
      assert.deepEqual([error.reason, error.cause.code], ['ran out of memory', 'ERR_WORKER_OUT_OF_MEMORY']);
    }
  },

  'garbage does not count as memory that a worker uses': async () => {
    const options = isNode ? { resourceLimits } : {};
    assert.equal(await withPool(options, (pool) => pool.run({ do: 'litter', ms: 500 })), 'done');
  },

  'the limit holds in a process with --max-old-space-size, whether that is higher or lower': () => {
    if (!isNode) return;
    for (const size of [2_000, 45]) {
      assert.equal(printedBy('exhaust-heap.mjs', `--max-old-space-size=${size}`), 'ran out of memory\n');
    }
  },

  'the limit holds under --permission': () => {
    if (!isNode) return;
    const flags = ['--permission', '--allow-fs-read=*', '--allow-worker'];
    assert.equal(printedBy('exhaust-heap.mjs', ...flags), 'ran out of memory\n');
  },

  'a heap that is too small for the limit is reported': () => {
    if (!isNode) return;
    assert.match(printedBy('small-heap.mjs'), /^REARGUARD_MEMORY_LIMIT_TOO_HIGH: .* your limit of 200 MiB/);
  },

  'with node --permission, errors name the flag that is missing': () => {
    if (!isNode) return;
    const flag = '--permission';
    const mayRead = '--allow-fs-read=*';
    assert.match(printedBy('echo.mjs', flag, mayRead), /^SpawnError: .*Access to this API has been restricted/);
    assert.equal(printedBy('echo.mjs', flag, mayRead, '--allow-worker'), '1\n');
    const freed = printedBy('custom-exec-argv.mjs', flag, mayRead, '--allow-worker');
    assert.match(freed, /^OptionError: execArgv must repeat the flag --permission/);
  },
};
