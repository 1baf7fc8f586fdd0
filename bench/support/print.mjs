import Table from 'cli-table3';
import { has, summary, versusBestPeer } from './statistics.mjs';

const COLUMNS = {
  ms: 'time, ms',
  afterImportMs: 'after import, ms',
  mainMs: 'main thread CPU, ms',
  cpuMs: 'total CPU, ms',
  taskUs: 'time per task, µs',
  taskCpuUs: 'CPU per task, µs',
  blockMs: 'event loop delay, ms',
  peakMb: 'peak memory, MB',
  pageKb: 'page, kB',
  allChunksKb: 'all chunks, kB',
  workerKb: 'worker, kB',
};

const rounded = (number) => (number < 9.95 ? number.toFixed(1) : Math.round(number).toLocaleString('en'));

export const formatRatio = (ratio) => `${ratio.toFixed(ratio < 9.95 ? 2 : 1)} ×`;

export function medianOf(row, metric) {
  if (!has(row, metric)) return '';
  const { median } = summary(row, metric);
  // Sizes are exact, so their decimal is not noise.
  return metric.endsWith('Kb') ? median.toFixed(1) : rounded(median);
}

function timeRangeOf(row) {
  if (row.results.length < 2 || !has(row, 'ms')) return '';
  const { min, max } = summary(row, 'ms');
  return `${rounded(min)}–${rounded(max)}`;
}

export const createTable = (head) =>
  new Table({
    head,
    colAligns: head.map((_, index) => (index === 0 ? 'left' : 'right')),
    style: { head: [], border: [], compact: true },
  });

/** Prints each contestant's medians, rearguard's ratios to each of `peers` (one name or several) or else the best peer, and any errors. */
export function printLoad({ name, title, rows }, peers) {
  const metrics = Object.keys(COLUMNS).filter((metric) => rows.some((row) => has(row, metric)));
  const table = createTable(['', ...metrics.map((metric) => COLUMNS[metric]), 'time, min–max']);
  for (const row of rows) table.push([row.label, ...metrics.map((metric) => medianOf(row, metric)), timeRangeOf(row)]);

  const ours = rows.find((row) => row.name === 'rearguard');
  for (const peer of [peers].flat()) {
    const comparisons = metrics.map((metric) => versusBestPeer(rows, ours, metric, peer && [peer]));
    if (comparisons.some(Boolean))
      table.push([
        `rearguard / ${peer ?? 'best peer'}`,
        ...comparisons.map((each) => (each ? formatRatio(each.ratio) : '')),
        '',
      ]);
  }

  console.log(`${name}: ${title}\n${table}`);
  for (const { label, error } of rows) if (error) console.log(`${label} failed: ${error}`);
  console.log();
}

export const conditionsOf = ({ node, runtime = `Node ${node}`, cores, model, poolSize = '2 workers', rounds, scale }) =>
  `${runtime}, ${cores} cores (${model}), ${poolSize}. ` +
  `${rounds === 1 ? 'One run' : `Medians of ${rounds} runs`} per pool` +
  `${scale === 1 ? '' : `, with ${scale} × the tasks`}.`;
