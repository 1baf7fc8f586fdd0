import { markdownTable } from '../support/markdown.mjs';
import { conditionsOf, formatRatio, medianOf } from '../support/print.mjs';
import { relativeScore } from '../support/statistics.mjs';

const UNITS = { peakMb: 'MiB', cpuMs: 'ms', mainMs: 'ms' };
const HEAD = ['Run', 'Peak memory', 'Total CPU time', 'Main-thread CPU time', 'Longest block, in CPU time'];

/** Renders a row for each kind of run, with its ratios to the job without a journal. */
export function segmentsTable(saved) {
  const { rows } = saved.loads[0];
  const none = rows.find(({ name }) => name === 'none');
  const cell = (row, metric) =>
    row === none ? `${medianOf(row, metric)} ${UNITS[metric]}` : formatRatio(relativeScore(row, none, metric, true));
  const body = rows.map((row) => [
    row.label,
    ...Object.keys(UNITS).map((metric) => cell(row, metric)),
    `${medianOf(row, 'blockCpuMs')} ms`,
  ]);
  return `${markdownTable(HEAD, body, '--:')}\n\nLower is better. ${conditionsOf(saved)}`;
}
