// What `batch` costs as a stage, against the plain operator `bufferCount`.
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
];

export async function batch(args) {
  const { loads, ...options } = parseOptions(args, LOADS);
  for (const load of loads) {
    const rows = await measureLoad(new URL('./child.mjs', import.meta.url), load, options);
    printLoad({ ...load, rows }, 'bufferCount');
    if (rows.some(({ error }) => error)) process.exitCode = 1;
  }
}
