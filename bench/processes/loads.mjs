// The loads. `input` is that of a job in `../jobs/jobs.mjs`.
import { readFileSync } from 'node:fs';
import { filesOf, RXJS, repeated } from '../jobs/jobs.mjs';

/** The peers have different defaults, and which serialization is faster depends on the values. */
const configurationsOf = (pool) =>
  ['json', 'advanced'].map((serialization) => ({
    name: `${pool}-${serialization}`,
    label: `${pool}, ${serialization} serialization`,
    pool,
    env: { BENCH_SERIALIZATION: serialization },
  }));

const contestants = [
  { name: 'rearguard', label: 'rearguard', pool: 'rearguard' },
  ...['tinypool', 'jest-worker'].flatMap(configurationsOf),
];

const sourceTexts = () => filesOf([RXJS], /\.(ts|js)$/).map((file) => readFileSync(file, 'utf8'));

export const LOADS = [
  { name: 'text', title: 'Strip comments from source text', input: () => repeated(8, sourceTexts()) },
  { name: 'hash', title: 'Hash small files (SHA-256)', input: () => repeated(6, filesOf([RXJS])) },
  { name: 'start', title: 'Start a pool, run a task on each worker and stop' },
].map((load) => ({ contestants, ...load }));
