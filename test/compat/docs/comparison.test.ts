import { expect, it } from 'vitest';
import { answersOf, withFeatures } from '../../../bench/features/table.mjs';
import { speedBlock, withSpeed } from '../../../scripts/speed-table.mjs';
import { read } from './pages.js';

const PAGE = 'docs/start/comparison.md';

it('has every feature, and the versions of bench/package.json: `npm run bench -- features`', () => {
  const page = read(PAGE);
  const answers = answersOf(page);
  expect(page).toBe(withFeatures(page, answers));
  expect([...answers.values()]).not.toContain('?');
});

it('gives the same answers as the table of the README', () => {
  const cellsOf = (line: string): string[] =>
    line
      .split('|')
      .map((cell) => cell.trim())
      .slice(1, 8);
  const [, , ...rows] = (/^\| \| rearguard \|[\s\S]*?\n\n/m.exec(read('README.md'))?.[0] ?? '')
    .trim()
    .split('\n')
    .map(cellsOf);
  expect(rows).toHaveLength(12);
  expect(read(PAGE).split('\n').map(cellsOf)).toEqual(expect.arrayContaining(rows));
});

it('has the numbers of the last bench that was saved: `node scripts/speed-table.mjs`', () => {
  expect(read(PAGE)).toBe(withSpeed(read(PAGE)));
});

it('shows the best median of each pool, whichever way is better', () => {
  const row = (name: string, metric: string, ...values: number[]) => ({
    name,
    results: values.map((value) => ({ [metric]: value })),
  });
  const loads = [
    {
      title: 'tiny tasks',
      metrics: ['rate'],
      rows: [
        row('rearguard', 'rate', 3_000, 1_000, 2_000),
        row('piscina', 'rate', 10),
        row('piscina-64', 'rate', 1_234.5),
      ],
    },
    {
      title: 'the end',
      metrics: ['endMs'],
      rows: [row('rearguard', 'endMs', 4), row('hand', 'endMs', 2, 3), row('piscina', 'endMs')],
    },
    { title: 'memory', metrics: ['firstMb'], rows: [row('rearguard', 'firstMb', 1)] },
  ];
  expect(speedBlock({ text: 'Node, 2 processors\nmore', loads }, ['tiny.svg']).split('\n').slice(3)).toEqual([
    '| | unit | rearguard | piscina | by hand |',
    '|---|---|--:|--:|--:|',
    '| tiny tasks | tasks a second | 2,000 | 1,235 |  |',
    '| the end | ms | 4.0 |  | 2.5 |',
    '',
    '![tiny: rearguard compared with other pools](../charts/tiny.svg)',
    '',
    '',
  ]);
});
