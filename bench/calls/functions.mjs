// Counts the JavaScript function calls of one `pool.run()` with V8's coverage counters. Unlike a time, the count
// hardly depends on the machine or its load.
// A run of 1,000 calls is subtracted from a run of 3,000, which removes the startup. Node's own code is left out.
// `--list` also prints each function with its file and character offset.
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse, requireDependencies } from '../support/options.mjs';
import { createTable, formatRatio } from '../support/print.mjs';
import { note } from '../support/progress.mjs';
import { runOnce } from '../support/rounds.mjs';
import { LOADS } from './loads.mjs';

const ROOT = new URL('../../', import.meta.url).href;
const CHILD = new URL('./child.mjs', import.meta.url);
const SERIAL = LOADS.find(({ name }) => name === 'serial');
/** Subtracting a short run from a long one removes the startup and shutdown. */
const [FEW, MANY] = [1000, 3000];
/** Functions that are called less often than this per `run()` are driven by timers, and would make the count vary. */
const MIN_CALLS = 0.2;

export async function functions(args) {
  const { list } = parse(args, { list: { type: 'boolean' } });
  requireDependencies();
  const rows = [];
  for (const contestant of SERIAL.contestants) {
    note(contestant.label);
    const counts = await countPerRun(contestant);
    note('');
    if (list) for (const [key, calls] of counts) console.log(`${contestant.label} ${calls.toFixed(1)} ${key}`);
    const [main, workers] = ['main', 'worker'].map((side) => totalOf(counts, side));
    rows.push({ label: contestant.label, main, workers, total: main + workers });
  }
  const ours = rows.find(({ label }) => label === 'rearguard');
  const table = createTable(['', 'main thread', 'workers', 'total', 'rearguard / this']);
  for (const { label, main, workers, total } of rows)
    table.push([label, main, workers, total, formatRatio(ours.total / total)]);
  console.log(`Function calls per run(), without those of Node ${process.version} itself. Lower is better.\n${table}`);
}

const totalOf = (counts, side) =>
  Math.round(counts.reduce((sum, [key, calls]) => (key.startsWith(side) ? sum + calls : sum), 0));

/** Returns pairs of a function and its calls per `run()`, the most frequent first. */
async function countPerRun(contestant) {
  const few = await count(contestant, FEW);
  const many = await count(contestant, MANY);
  return [...many]
    .map(([key, calls]) => [key, (calls - (few.get(key) ?? 0)) / (MANY - FEW)])
    .filter(([, calls]) => calls >= MIN_CALLS)
    .sort(([, one], [, other]) => other - one);
}

/** Calls `run()` in a new process, and returns how often each function was called. */
async function count(contestant, runs) {
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-functions-'));
  try {
    await runOnce(CHILD, SERIAL, { ...contestant, env: { NODE_V8_COVERAGE: folder } }, runs / SERIAL.callsPerCaller);
    const counts = new Map();
    for (const file of readdirSync(folder))
      for (const [key, calls] of readCoverage(join(folder, file))) counts.set(key, (counts.get(key) ?? 0) + calls);
    return counts;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Each thread writes one file, whose name ends with the thread's ID. */
function* readCoverage(file) {
  const side = file.endsWith('-0.json') ? 'main' : 'worker';
  for (const script of JSON.parse(readFileSync(file, 'utf8')).result) {
    if (script.url.startsWith('node:')) continue;
    for (const { functionName, ranges } of script.functions) {
      const place = `${script.url.replace(ROOT, '')}:${ranges[0].startOffset}`;
      yield [`${side} ${functionName || '(anonymous)'} ${place}`, ranges[0].count];
    }
  }
}
