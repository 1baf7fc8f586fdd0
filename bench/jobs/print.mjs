import Table from 'cli-table3';
import { summary } from '../speed/statistics.mjs';
import { has } from './targets.mjs';

const COLUMNS = {
  ms: 'time, ms',
  mainMs: 'main thread, ms',
  cpuMs: 'all threads, ms',
  blockMs: 'longest block, ms',
  peakMb: 'peak memory, MB',
};

const rounded = (number) => (number < 9.95 ? number.toFixed(1) : Math.round(number).toLocaleString('en'));

export const medianOf = (row, figure) => (has(row, figure) ? rounded(summary(row, figure).median) : '');

/** A table whose first column is text, and whose other columns are numbers. */
export function tableOf(head, rows) {
  const table = new Table({
    head,
    colAligns: head.map((_, at) => (at === 0 ? 'left' : 'right')),
    style: { head: [], border: [], compact: true },
  });
  table.push(...rows);
  return String(table);
}

/** Prints the medians of each contestant, the range of its times, and the errors. */
export function printJob({ name, title, rows }) {
  const cellsOf = (row) => {
    const { min, max } = summary(row, 'ms');
    const [ms, ...others] = Object.keys(COLUMNS).map((figure) => medianOf(row, figure));
    return [row.label, ms, row.results.length > 1 ? `${rounded(min)}–${rounded(max)}` : '', ...others];
  };
  const [ms, ...others] = Object.values(COLUMNS);
  console.log(`${name}: ${title}\n${tableOf(['', ms, 'min–max', ...others], rows.map(cellsOf))}`);
  for (const { label, error } of rows) if (error) console.log(`${label} failed: ${error}`);
  console.log();
}

export const conditionsOf = ({ node, processors, model, rounds, scale }) =>
  `Node ${node}, ${processors} processors (${model}), 2 workers. ` +
  `${rounds === 1 ? 'One whole process' : `Medians of ${rounds} whole processes`} for each pool` +
  `${scale === 1 ? '' : `, with ${scale} × the tasks of each job`}.`;
