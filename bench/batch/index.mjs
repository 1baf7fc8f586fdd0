// What `batch` costs as a stage, against the plain operator `bufferCount`, and what its `key` saves against `groupBy`.
// A million numbers pass through `pullFrom`, `batch` and a `mapAsync` that does nothing. The targets for the total CPU
// time are at most 1.6 times that of `bufferCount`, and at most half that of `groupBy`.
import { parseOptions } from '../support/options.mjs';
import { printLoad } from '../support/print.mjs';
import { measureLoad } from '../support/rounds.mjs';

const LOADS = [
  {
    name: 'count',
    title: 'batches of 100 between pullFrom and mapAsync',
    contestants: [
      { name: 'rearguard', label: 'batch', pool: 'batch' },
      { name: 'bufferCount', label: 'bufferCount', pool: 'bufferCount' },
    ],
    skipsBefore: true,
  },
  {
    name: 'keys',
    title: 'batches of 100 for each of 1,000 keys',
    contestants: [
      { name: 'rearguard', label: 'batch with key', pool: 'key' },
      { name: 'groupBy', label: 'batch inside groupBy', pool: 'groupBy' },
    ],
    skipsBefore: true,
  },
];

export async function batch(args) {
  const { loads, ...options } = parseOptions(args, LOADS);
  for (const load of loads) {
    const rows = await measureLoad(new URL('./child.mjs', import.meta.url), load, options);
    const [, peer] = load.contestants;
    printLoad({ ...load, rows }, peer.name);
    if (rows.some(({ error }) => error)) process.exitCode = 1;
  }
}
