import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { openCalibration } from '../speed/calibrate.mjs';
import { note } from '../speed/progress.mjs';

const CHILD = fileURLToPath(new URL('./child.mjs', import.meta.url));
const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const PATIENCE_MS = 180_000;

/** Returns how many turns of `burn` take a microsecond, if the job needs that. */
export async function calibrate({ isCalibrated }) {
  if (!isCalibrated) return 0;
  const calibration = await openCalibration();
  // The first time, V8 has not yet optimized the loop.
  await calibration.measure();
  const { turnsPerUs } = await calibration.measure();
  await calibration.close();
  return turnsPerUs;
}

/** Runs a job in a new process of Node with `flags`, and returns its figures. */
export async function runOnce(job, contestant, { scale, turnsPerUs, flags = [] }) {
  const args = [
    ...process.execArgv,
    ...flags,
    CHILD,
    job.name,
    contestant.sameAs ?? contestant.name,
    scale,
    turnsPerUs,
  ];
  const { stdout } = await promisify(execFile)(process.execPath, args.map(String), {
    cwd: ROOT,
    env: {
      ...process.env,
      BENCH_JOB: job.name,
      BENCH_BUILD: contestant.build,
      BENCH_SERIALIZER: contestant.serializer,
    },
    timeout: PATIENCE_MS * Math.max(1, scale),
  }).catch(({ killed, stderr, code, signal }) => {
    throw new Error(killed ? 'it did not end in time' : `it ended with ${signal ?? `code ${code}`}. ${stderr}`);
  });
  return JSON.parse(stdout, (_, value) =>
    typeof value === 'number' ? Number(value.toFixed(2)) : (value ?? undefined),
  );
}

/**
 * Measures one job. The contestants take turns, and each round begins with a different one.
 *
 * @returns a row for each contestant, with its results or the error
 */
export async function measureJob(job, contestants, { rounds, scale }) {
  const turnsPerUs = await calibrate(job);
  const rows = contestants.map(({ name, label }) => ({ name, label, results: [] }));
  for (let round = 0; round < rounds; round++)
    for (let turn = 0; turn < rows.length; turn++) {
      const at = (turn + round) % rows.length;
      const row = rows[at];
      if (row.error) continue;
      note(`${job.name}: round ${round + 1} of ${rounds}: ${row.label}`);
      try {
        row.results.push(await runOnce(job, contestants[at], { scale, turnsPerUs }));
      } catch (error) {
        Object.assign(row, { error: error.message, results: [] });
      }
    }
  note('');
  return agreed(rows);
}

/** If the contestants came to different results, none of their figures counts. */
function agreed(rows) {
  const checksOf = (row) => row.results.map(({ results, sum }) => `${results} results with a sum of ${sum}`);
  if (new Set(rows.flatMap(checksOf)).size <= 1) return rows;
  return rows.map((row) => ({
    ...row,
    error: row.error ?? `the contestants disagree: ${[...new Set(checksOf(row))].join(', ')}`,
    results: [],
  }));
}
