import { markdownTable } from '../support/markdown.mjs';
import { conditionsOf, formatRatio, medianOf } from '../support/print.mjs';
import { summary } from '../support/statistics.mjs';

const HEAD = ['Open or waiting', 'Few / many', 'µs per item', 'Growth'];

/** Renders a row for each load. */
export function growthTable(saved) {
  const body = saved.loads.map(({ title, rows }) => {
    const ours = rows.find(({ name }) => name === 'rearguard');
    const { few, many } = ours.results[0];
    return [
      title,
      `${few} / ${many.toLocaleString('en')}`,
      `${medianOf(ours, 'fewUs')} / ${medianOf(ours, 'manyUs')}`,
      formatRatio(summary(ours, 'growth').median),
    ];
  });
  return `${markdownTable(HEAD, body, '--:')}\n\n${conditionsOf(saved)}`;
}
