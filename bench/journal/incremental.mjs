// What `incremental` saves: a job is run, and then run again by another process, after 1 % of its tasks have changed.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { formatRatio, printLoad } from '../support/print.mjs';
import { note } from '../support/progress.mjs';
import { runOnce } from '../support/rounds.mjs';
import { relativeScore } from '../support/statistics.mjs';

const CHILD = new URL('./incremental.child.mjs', import.meta.url);
const TASKS = 200_000;
const TASK_MS = 0.16;
const GROWTH = 10;
const MAX_RERUN_SHARE = 0.2;
/** Linear growth, with room for a deeper index and for noise. */
const MAX_TIME_GROWTH = 1.5 * GROWTH;

export async function measureIncremental(load, options) {
  const count = Math.ceil(TASKS * options.scale);
  const busy = await measureJob(load, options, count, TASK_MS);
  const small = await measureJob(load, options, count, 0);
  const large = await measureJob(load, options, GROWTH * count, 0);
  printLoad({ ...load, rows: [...busy, ...small, ...large] });
  checkRatio(
    `CPU time of the rerun / the first run, tasks of ${TASK_MS} ms`,
    busy[1],
    busy[0],
    'cpuMs',
    MAX_RERUN_SHARE,
  );
  for (const [at, { name }] of large.entries()) {
    checkRatio(`Time of the ${name} with ${GROWTH} × the tasks`, large[at], small[at], 'ms', MAX_TIME_GROWTH);
    checkRatio(`Peak memory of the ${name} with ${GROWTH} × the tasks`, large[at], small[at], 'peakMb', GROWTH);
  }
}

/** Returns a row for the first run, and one for the rerun. */
async function measureJob(load, { rounds, scale }, count, taskMs) {
  const tasks = `${count.toLocaleString('en')} ${taskMs === 0 ? 'trivial tasks' : `tasks of ${taskMs} ms`}`;
  const rows = ['first run', 'rerun'].map((name) => ({ name, label: `${tasks}, ${name}`, results: [] }));
  for (let round = 0; round < rounds; round++) {
    const directory = mkdtempSync(join(tmpdir(), 'bench-journal-'));
    try {
      for (const { name, label, results } of rows) {
        note(`${load.name}: round ${round + 1} of ${rounds}: ${label}`);
        const env = { BENCH_RUN: JSON.stringify({ count, taskMs, isRerun: name === 'rerun' }) };
        results.push(await runOnce(CHILD, load, { pool: join(directory, 'job.journal'), env }, scale));
      }
    } finally {
      rmSync(directory, { recursive: true });
    }
  }
  note('');
  return rows;
}

function checkRatio(title, row, base, metric, limit) {
  const ratio = relativeScore(row, base, metric, true);
  console.log(`${title}: ${formatRatio(ratio)} (at most ${limit}: ${ratio <= limit ? 'met' : 'missed'})`);
  if (ratio > limit) process.exitCode = 1;
}
