// The jobs. `input` returns the number of tasks and a function that makes each.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { contestant, contestants } from '../speed/contestants/index.mjs';

/** Folders of installed packages, from the root of the repository. The lock files pin what is in them. */
const RXJS = 'node_modules/rxjs';
const ACORN = 'bench/node_modules/acorn';
const DATA = 'bench/node_modules/vega-datasets/data';

const filesOf = (folders, pattern = /./) =>
  folders.flatMap((folder) =>
    readdirSync(folder, { recursive: true })
      .map((name) => join(folder, name))
      .filter((file) => pattern.test(file) && statSync(file).isFile())
      .sort(),
  );

const repeated = (times, list) => ({ count: times * list.length, taskAt: (at) => list[at % list.length] });

/** The other pools have 8 tasks under way for each worker, so that no worker waits for the main thread. */
const PEERS = ['piscina', 'tinypool'].map((name) => ({
  ...contestant(name, { width: 16, perWorker: 8 }),
  label: `${name}, 8 a worker`,
}));
const REARGUARD = contestant('rearguard');
const WITH_MSGPACKR = {
  ...REARGUARD,
  serializer: 'msgpackr',
  name: 'rearguard-msgpackr',
  label: 'rearguard with msgpackr',
};

const NO_POOL = { name: 'no-pool', file: 'no-pool', label: 'no pool, and no results' };

/** Whole jobs on real files. `short` is the name in the README. */
export const REAL_JOBS = [
  {
    name: 'ast',
    short: 'acorn',
    title: 'parse with acorn; the syntax trees come back',
    contestants: [REARGUARD, WITH_MSGPACKR, ...PEERS, NO_POOL],
    input: () => repeated(2, filesOf([RXJS, ACORN], /\.m?js$/)),
  },
  {
    name: 'rows',
    short: 'lines',
    title: 'split lines of source code; a small nested record comes back for each',
    input: () =>
      repeated(
        5,
        filesOf([RXJS, ACORN], /\.(ts|js)$/).flatMap((file) => readFileSync(file, 'utf8').split('\n')),
      ),
  },
  {
    name: 'hash',
    short: 'SHA-256',
    title: 'SHA-256 of small files',
    input: () => repeated(20, filesOf([RXJS, ACORN])),
  },
  {
    name: 'gzip',
    short: 'gzip',
    title: 'gzip files; buffers come back',
    input: () => repeated(4, filesOf([RXJS, ACORN])),
  },
  {
    name: 'minify',
    short: 'terser',
    title: 'minify with terser; code and source maps come back',
    input: () => repeated(1, filesOf([join(RXJS, 'dist/cjs')], /\.js$/)),
  },
  {
    name: 'csv',
    short: 'CSV',
    title: 'parse CSV files with csv-parse; the records come back',
    input: () => repeated(1, filesOf([DATA], /\.csv$/)),
  },
].map((job) => ({ contestants: [REARGUARD, ...PEERS, NO_POOL], ...job }));

/** What a build tool or a script has: a pool whose code V8 has not yet optimized. */
const NEW_POOLS = [
  {
    name: '1ms',
    title: '2,000 tasks of 1 ms, after 2,000 to warm up',
    contestants: [REARGUARD, contestant('poolifier'), contestant('poolifier-tuned', { width: 64 })],
    isCalibrated: true,
    measure: 'secondStream',
    input: (turnsPerUs) => ({ count: 2_000, taskAt: (a) => ({ a, turns: Math.round(1000 * turnsPerUs) }) }),
  },
  {
    name: '64kB',
    title: '12,000 arrays of 64 kB there and back',
    contestants: contestants('rearguard', 'tinypool-16'),
    input() {
      // More arrays than a message holds, because an array that is in a message twice may be copied only once.
      const arrays = Array.from({ length: 1024 }, (_, at) => new Uint8Array(65_536).fill(at));
      return { count: 12_000, taskAt: (a) => ({ a, payload: arrays[a % arrays.length] }) };
    },
  },
  {
    name: 'records',
    title: '600,000 flat records there and back',
    contestants: contestants('rearguard', 'hand-1024'),
    input: () => ({
      count: 600_000,
      taskAt: (id) => ({ id, name: `item ${id}`, price: (id % 400) / 4, quantity: id % 7, isPaid: id % 3 === 0 }),
    }),
  },
  {
    name: 'start',
    title: 'start one more worker',
    contestants: [REARGUARD, contestant('piscina', { perWorker: 1 })],
    measure: 'oneMoreWorker',
  },
];

export const JOBS = [...REAL_JOBS, ...NEW_POOLS];
