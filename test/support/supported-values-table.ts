import { readFileSync } from 'node:fs';

/** Returns a column of the first table of the page "Values", by the title of each row. */
export function supportedValuesColumn(title: string): Record<string, string | undefined> {
  const page = readFileSync(new URL('../../docs/guides/values.md', import.meta.url), 'utf8');
  const [table = ''] = /^\| value \| threads \|.*\n(\|.*\n)+/m.exec(page) ?? [];
  const [titles = [], , ...rows] = table
    .trim()
    .split('\n')
    .map((line) => line.slice(2, -2).split(' | '));
  return Object.fromEntries(rows.map((cells) => [cells[0], cells[titles.indexOf(title)]]));
}
