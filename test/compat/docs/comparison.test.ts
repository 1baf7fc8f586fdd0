import { expect, it } from 'vitest';
import { JOBS } from '../../../bench/jobs/jobs.mjs';
import { PAGES_WITH_JOBS, withJobs } from '../../../bench/jobs/pages.mjs';
import { versusBestPeer } from '../../../bench/support/statistics.mjs';
import { read } from './pages.js';

const PAGE = 'docs/start/comparison.md';
const SAVED_JOBS = 'docs/charts/jobs.json';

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
  expect(rows).not.toEqual([]);
  expect(read(PAGE).split('\n').map(cellsOf)).toEqual(expect.arrayContaining(rows));
});

it.each(PAGES_WITH_JOBS)('%s has the jobs that were saved last: `npm run bench -- tables`', (file) => {
  expect(read(file)).toBe(withJobs(file, read(file), JSON.parse(read(SAVED_JOBS))));
});

it('has every job with every contestant: `npm run bench -- jobs --save docs/charts/jobs.json`', () => {
  const saved = JSON.parse(read(SAVED_JOBS)) as { loads: { name: string; rows: { name: string; error?: string }[] }[] };
  const measured = saved.loads.flatMap((job) => job.rows.map(({ name, error }) => error ?? `${job.name} ${name}`));
  expect(measured).toEqual(JOBS.flatMap((job) => job.contestants.map(({ name }) => `${job.name} ${name}`)));
});

it('compares each metric with the peer that is best in it', () => {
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
  expect(['ms', 'peakMb', 'blockMs'].map((metric) => versusBestPeer(rows, rows[0], metric))).toMatchObject([
    { best: { name: 'piscina' }, ratio: 1 / 3 },
    { best: { name: 'tinypool' }, ratio: 1.2 },
    { best: { name: 'piscina' }, ratio: 1.5 },
  ]);
});
