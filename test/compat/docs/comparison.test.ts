import { expect, it } from 'vitest';
import { answersOf, withFeatures } from '../../../bench/features/table.mjs';
import { JOBS } from '../../../bench/jobs/jobs.mjs';
import { PAGES_WITH_JOBS, withJobs } from '../../../bench/jobs/pages.mjs';
import { judge } from '../../../bench/jobs/targets.mjs';
import { speedBlock, withSpeed } from '../../../scripts/speed-table.mjs';
import { read } from './pages.js';

const PAGE = 'docs/start/comparison.md';
const SAVED_JOBS = 'docs/charts/jobs.json';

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

it.each(PAGES_WITH_JOBS)('%s has the jobs that were saved last: `npm run bench -- charts`', (file) => {
  expect(read(file)).toBe(withJobs(file, read(file), JSON.parse(read(SAVED_JOBS))));
});

it('has every job with every contestant: `npm run bench -- jobs --save docs/charts/jobs.json`', () => {
  const saved = JSON.parse(read(SAVED_JOBS)) as { jobs: { name: string; rows: { name: string; error?: string }[] }[] };
  const measured = saved.jobs.flatMap((job) => job.rows.map(({ name, error }) => error ?? `${job.name} ${name}`));
  expect(measured).toEqual(JOBS.flatMap((job) => job.contestants.map(({ name }) => `${job.name} ${name}`)));
});

it('judges each figure of a job by the other pool that is best in it', () => {
  const row = (name: string, ms: number, peakMb: number, blockMs: number) => ({
    name,
    label: name,
    results: [{ ms, peakMb, blockMs }],
  });
  const rows = [
    row('rearguard', 100, 120, 30),
    row('before', 10, 10, 1),
    row('piscina', 300, 150, 20),
    row('tinypool', 400, 100, 40),
  ];
  expect(judge([{ name: 'hash', rows }])).toEqual([
    { load: '`hash`', required: 'speed ≥ 2.5 ×', text: '3.00 × (piscina)', holds: true },
    { load: '`hash`', required: 'peak memory ≤ 1 ×', text: '1.20 × (tinypool)', holds: false },
    { load: '`hash`', required: 'longest block of the main thread', text: '30 ms (piscina: 20 ms)' },
  ]);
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
