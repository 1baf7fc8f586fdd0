import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { note } from './progress.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const TIMEOUT_MS = 180_000;

/** Takes one measurement in a new process. Node flags such as `--cpu-prof` are passed on. */
export async function runOnce(child, load, contestant, scale) {
  const args = [...process.execArgv, fileURLToPath(child), load.name, contestant.pool, String(scale)];
  const { stdout } = await promisify(execFile)(process.execPath, args, {
    cwd: ROOT,
    env: { ...process.env, BENCH_LOAD: load.name, ...load.env, ...contestant.env },
    timeout: TIMEOUT_MS * Math.max(1, scale),
  }).catch(({ killed, stderr, code, signal }) => {
    throw new Error(killed ? 'it did not end in time' : `it ended with ${signal ?? `code ${code}`}. ${stderr}`);
  });
  return JSON.parse(stdout, (_, value) =>
    typeof value === 'number' ? Number(value.toFixed(2)) : (value ?? undefined),
  );
}

/**
 * Measures one load. The contestants take turns, and each round begins with a different one.
 *
 * @returns a row for each contestant, with its results or the error
 */
export async function measureLoad(child, load, { rounds, scale }) {
  const { contestants } = load;
  const rows = contestants.map(({ name, label }) => ({ name, label, results: [] }));
  for (let round = 0; round < rounds; round++)
    for (let turn = 0; turn < rows.length; turn++) {
      const at = (turn + round) % rows.length;
      const row = rows[at];
      if (row.error) continue;
      note(`${load.name}: round ${round + 1} of ${rounds}: ${row.label}`);
      try {
        row.results.push(await runOnce(child, load, contestants[at], scale));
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
