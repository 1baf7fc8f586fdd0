import { writeFileSync } from 'node:fs';
import { availableParallelism, cpus } from 'node:os';
import { parseOptions } from './options.mjs';
import { conditionsOf, printLoad } from './print.mjs';
import { measureLoad } from './rounds.mjs';

/** Describes where the measurements are taken. */
export const machine = () => ({
  node: process.version,
  cores: availableParallelism(),
  model: cpus()[0]?.model.trim() ?? 'unknown CPU',
});

export const saveReport = (file, report) => writeFileSync(file, `${JSON.stringify(report, null, 1)}\n`);

/**
 * Runs each selected load with each contestant, and prints a table per load.
 *
 * @param {URL} child the script that takes one measurement: `child <load> <pool> <scale>`
 * @param {string} [suite.runtime] what runs the pools, if it is not Node
 * @param {string | string[]} [suite.peer] the contestants that ratios refer to, instead of the best peer
 * @param {string} [suite.poolSize] describes the size of the pools, if they do not have two workers
 * @returns the measurements, as `--save` writes them
 */
export async function compare(child, allLoads, args, { runtime, peer, poolSize } = {}) {
  const { loads, save, ...options } = parseOptions(args, allLoads);
  const report = { ...machine(), runtime, poolSize, ...options, loads: [] };
  console.log(`${conditionsOf(report)} Lower is better in every column.\n`);
  for (const load of loads) {
    const measured = { name: load.name, title: load.title, rows: await measureLoad(child, load, options) };
    report.loads.push(measured);
    printLoad(measured, peer);
    if (measured.rows.some(({ error }) => error)) process.exitCode = 1;
  }
  if (save) saveReport(save, report);
  return report;
}
