// The jobs. `input` returns the number of tasks and a function that makes each.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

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

const PEERS = ['piscina', 'tinypool'].map((name) => ({ name, label: name, pool: name }));
const REARGUARD = { name: 'rearguard', label: 'rearguard', pool: 'rearguard' };
const WITH_MSGPACKR = {
  name: 'rearguard-msgpackr',
  label: 'rearguard with msgpackr',
  pool: 'rearguard',
  env: { BENCH_SERIALIZER: 'msgpackr' },
};
const NO_POOL = { name: 'no-pool', label: 'no pool, and no results', pool: 'no-pool' };

/** Whole jobs on real files. `short` is the name in the README. */
export const JOBS = [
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
