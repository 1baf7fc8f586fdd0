// What a journal costs: the same files are hashed with and without one.
// The time includes loading SQLite, and creating and closing the database. The load `ids` runs only with a journal, and
// a second process then resumes the finished job. It has targets for the bytes written and for the longest block of the
// main thread, which is measured once the workers have started.
// The load `incremental` reruns 200,000 tasks of 0.16 ms, of which 1 % have changed. Its target is a share of the first
// run's CPU time, which includes the start of the workers. With trivial tasks, it also checks that time and memory grow
// at most linearly up to ten times that size. The exit code is 1 if a target is missed.
// The load `overhead` writes its table into RESULTS.md, where its method is.
import { parseOptions } from '../support/options.mjs';
import { formatRatio, printLoad } from '../support/print.mjs';
import { measureLoad } from '../support/rounds.mjs';
import { has, relativeScore } from '../support/statistics.mjs';
import { measureIds } from './ids.mjs';
import { measureIncremental } from './incremental.mjs';
import { LOADS } from './loads.mjs';
import { measureOverhead } from './overhead.mjs';

const WITH_TARGETS = { ids: measureIds, incremental: measureIncremental, overhead: measureOverhead };

export async function journal(args) {
  const { loads, ...options } = parseOptions(args, LOADS);
  for (const load of loads) {
    if (load.name in WITH_TARGETS) {
      await WITH_TARGETS[load.name](load, options);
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
