// The jobs. `input` returns the number of tasks and a function that makes each.
// A job is one stream, unless `streams` divides it.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** Folders of installed packages, from the root of the repository. The lock files pin what is in them. */
export const RXJS = 'node_modules/rxjs';
const ACORN = 'bench/node_modules/acorn';
const DATA = 'bench/node_modules/vega-datasets/data';
/** A wide table: 237 rows of 72 columns, most of which are named after a year. */
const BUDGET = join(DATA, 'budget.json');

export const filesOf = (folders, pattern = /./) =>
  folders.flatMap((folder) =>
    readdirSync(folder, { recursive: true })
      .map((name) => join(folder, name))
      .filter((file) => pattern.test(file) && statSync(file).isFile())
      .sort(),
  );

export const repeated = (times, list) => ({ count: times * list.length, taskAt: (at) => list[at % list.length] });

const sourceLines = () =>
  filesOf([RXJS, ACORN], /\.(ts|js)$/).flatMap((file) => readFileSync(file, 'utf8').split('\n'));

/** Cuts source code into texts of `bytes` characters, each of which takes one byte. */
function sourceTexts(bytes) {
  const source = Buffer.from(sourceLines().join('\n'));
  return Array.from({ length: Math.floor(source.length / bytes) }, (_, at) =>
    source.toString('latin1', at * bytes, (at + 1) * bytes),
  );
}

function lineBatches() {
  const lines = readFileSync(join(DATA, 'birdstrikes.csv'), 'utf8').split('\n');
  return Array.from({ length: Math.floor(lines.length / 1000) }, (_, at) => lines.slice(at * 1000, (at + 1) * 1000));
}

const PEERS = ['piscina', 'tinypool'].map((name) => ({ name, label: name, pool: name }));
const REARGUARD = { name: 'rearguard', label: 'rearguard', pool: 'rearguard' };
const WITH_MSGPACKR = {
  name: 'rearguard-msgpackr',
  label: 'rearguard with msgpackr',
  pool: 'rearguard',
  env: { BENCH_SERIALIZER: 'msgpackr' },
};
const WITH_OUTCOMES = {
  name: 'rearguard-outcomes',
  label: 'rearguard with outcomes',
  pool: 'rearguard',
  env: { BENCH_OUTCOMES: '1' },
};
const NO_POOL = { name: 'no-pool', label: 'solver only (no pool)', pool: 'no-pool' };
const LOOP = { name: 'loop', label: 'plain loop', pool: 'loop' };

/** The inputs are repeated so that each job takes several seconds. */
export const JOBS = [
  {
    name: 'ast',
    title: 'Parse JavaScript (acorn)',
    contestants: [REARGUARD, WITH_MSGPACKR, ...PEERS, NO_POOL],
    input: () => repeated(2, filesOf([RXJS, ACORN], /\.m?js$/)),
  },
  {
    name: 'rows',
    title: 'Split lines into records',
    contestants: [REARGUARD, WITH_OUTCOMES, ...PEERS, NO_POOL, LOOP],
    input: () => repeated(4, sourceLines()),
  },
  {
    name: 'generator',
    title: 'Yield the words of each line (peers return arrays)',
    contestants: [REARGUARD, ...PEERS],
    input: () => repeated(1, sourceLines()),
  },
  {
    name: 'streams',
    title: 'Streams of 20 lines, 8 at a time',
    contestants: [REARGUARD, ...PEERS],
    streams: { length: 20, concurrency: 8 },
    input: () => repeated(1, sourceLines()),
  },
  {
    name: 'short-jobs',
    title: 'Jobs of 20 tasks of 0.05 ms, 8 at a time',
    contestants: [REARGUARD, ...PEERS],
    streams: { length: 20, concurrency: 8 },
    input: () => repeated(50_000, [15_000]),
  },
  {
    name: 'lines',
    title: 'Filter batches of 1,000 lines',
    contestants: [REARGUARD, ...PEERS],
    input: () => repeated(400, lineBatches()),
  },
  {
    name: 'hash',
    title: 'Hash small files (SHA-256)',
    input: () => repeated(30, filesOf([RXJS, ACORN])),
  },
  {
    name: 'gzip',
    title: 'Compress files (gzip)',
    input: () => repeated(6, filesOf([RXJS, ACORN])),
  },
  {
    name: 'minify',
    title: 'Minify JavaScript (terser)',
    input: () => repeated(1, filesOf([join(RXJS, 'dist/cjs')], /\.js$/)),
  },
  {
    name: 'csv',
    title: 'Parse CSV (csv-parse)',
    input: () => repeated(2, filesOf([DATA], /\.csv$/)),
  },
  {
    name: 'wide-results',
    title: 'Wide tables as results (72 columns)',
    input: () => repeated(400, [BUDGET]),
  },
  {
    name: 'wide-tasks',
    title: 'Wide tables as tasks (72 columns)',
    contestants: [REARGUARD, ...PEERS],
    input: () => repeated(400, [JSON.parse(readFileSync(BUDGET, 'utf8'))]),
  },
  {
    name: 'buffers',
    title: 'Copy 64 kB buffers both ways',
    contestants: [REARGUARD, ...PEERS],
    input: () =>
      repeated(
        300,
        Array.from({ length: 64 }, (_, at) => new Uint8Array(65_536).fill(at)),
      ),
  },
  {
    name: 'texts',
    title: 'Echo texts of 22 kB',
    contestants: [REARGUARD, ...PEERS],
    input: () => repeated(400, sourceTexts(22_000).slice(0, 64)),
  },
  {
    name: 'chains',
    title: 'Chains of 100 child tasks (peers resubmit)',
    contestants: [REARGUARD, ...PEERS],
    input: () => ({ count: 1000, taskAt: (chain) => ({ chain, left: 100 }) }),
  },
  {
    name: 'failures',
    title: 'Tasks that all fail, with `outcomes`',
    contestants: [REARGUARD, ...PEERS],
    env: WITH_OUTCOMES.env,
    input: () => repeated(10_000, ['bad input']),
  },
].map((job) => ({ contestants: [REARGUARD, ...PEERS, NO_POOL], ...job }));
