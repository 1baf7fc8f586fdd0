// What a journal costs: the same files are hashed with and without one.
import { parseOptions } from '../support/options.mjs';
import { formatRatio, printLoad } from '../support/print.mjs';
import { measureLoad } from '../support/rounds.mjs';
import { has, relativeScore } from '../support/statistics.mjs';
import { measureIds } from './ids.mjs';
import { LOADS } from './loads.mjs';

export async function journal(args) {
  const { loads, ...options } = parseOptions(args, LOADS);
  for (const load of loads) {
    if (load.name === 'ids') {
      await measureIds(load, options);
      continue;
    }
    const rows = await measureLoad(new URL('./child.mjs', import.meta.url), load, options);
    printLoad({ ...load, rows });
    if (rows.some(({ error }) => error)) process.exitCode = 1;
    const [without, withJournal] = ['none', 'journal'].map((name) => rows.find((row) => row.name === name));
    if (!has(without, 'ms') || !has(withJournal, 'ms')) continue;
    const ratio = relativeScore(withJournal, without, 'ms');
    const count = without.results[0].results.toLocaleString('en');
    console.log(`Throughput with / without a journal, ${count} tasks: ${formatRatio(ratio)}\n`);
  }
}
