import { expect, it } from 'vitest';
import { JOBS } from '../../bench/jobs/jobs.mjs';
import { LOADS as LOOP_LOADS } from '../../bench/loop/loads.mjs';
import { loopTable } from '../../bench/loop/table.mjs';
import { LOADS as NETWORK_LOADS } from '../../bench/network/loads.mjs';
import { describeBreakEven } from '../../bench/support/break-even.mjs';
import { versusBestPeer } from '../../bench/support/statistics.mjs';
import { overview, PAGES_WITH_TABLES, withTables } from '../../bench/tables.mjs';
import { read } from '../docs/pages.js';

it.each(PAGES_WITH_TABLES)('%s shows the saved measurements: `npm run bench -- tables`', (page) => {
  expect(read(page)).toBe(withTables(page));
});

it.each([
  ['calls', ['piscina', 'tinypool']],
  ['jobs', ['piscina', 'tinypool']],
  ['network', ['bullmq']],
  ['processes', ['tinypool-json', 'tinypool-advanced', 'jest-worker-json', 'jest-worker-advanced']],
])('has results of every compared pool for %s: `npm run bench -- update`', (name, peers) => {
  const saved = JSON.parse(read(`docs/assets/charts/${name}.json`)) as {
    loads: { rows: { name: string; error?: string }[] }[];
  };
  for (const { rows } of saved.loads) {
    expect(rows.filter(({ error }) => error)).toEqual([]);
    expect(rows.map((row) => row.name)).toEqual(expect.arrayContaining(['rearguard', ...peers]));
  }
});

it.each([
  ['jobs', JOBS],
  ['loop', LOOP_LOADS],
  ['network', NETWORK_LOADS],
])('has measurements of every load of %s: `npm run bench -- update`', (table, loads) => {
  const saved = JSON.parse(read(`docs/assets/charts/${table}.json`)) as { loads: { name: string }[] };
  expect(saved.loads.map(({ name }) => name)).toEqual(loads.map(({ name }) => name));
});

it('counts the wins, ties and losses for the README', () => {
  const row = (name: string, ms: number) => ({ name, results: [{ ms }] });
  const saved = (times: number[]) => ({
    cores: 2,
    loads: times.map((ms) => ({ rows: [row('rearguard', ms), row('piscina', 100)] })),
  });
  expect(overview(saved([50, 90, 200]), saved([110, 120, 300]))).toContain('Rearguard won 1, tied 2 and lost 3.');
});

it('says what a tie is, and whether the count mixes processors', () => {
  const saved = (model: string) => ({ cores: 2, model, loads: [] });
  expect(overview(saved('AMD'), saved('AMD'))).toContain("A tie is 0.85 to 1.2 times the other pool's speed.");
  expect(overview(saved('AMD'), saved('AMD'))).not.toContain('two different processors');
  expect(overview(saved('AMD'), saved('Intel'))).toContain('two different processors');
});

it('compares a job with its own loop, and with the loop over single lines', () => {
  const times = { chunks: 2000, 'chunks-loop': 3000, lines: 8000, 'lines-loop': 4000 };
  const rows = Object.entries(times).map(([name, ms]) => ({ name, results: [{ ms }] }));
  const text = loopTable({ loads: [{ title: 'orders', rows }] });
  expect(text.match(/^\| orders.*/gm)).toEqual([
    '| orders | chunks | 3.0 s | 1.50 × | 2.00 × |',
    '| orders | lines | 4.0 s | 0.50 × |  |',
  ]);
});

it('has measurements of the loops at full size, because startup counts: `npm run bench -- update`', () => {
  expect(JSON.parse(read('docs/assets/charts/loop.json')).scale).toBe(1);
});

it('has measurements of remote workers at full size, because few tasks measure warm-up: `npm run bench -- update`', () => {
  expect(JSON.parse(read('docs/assets/charts/network.json')).scale).toBe(1);
});

it('says after how much work a higher speed makes up for a slower start', () => {
  const loads = Object.entries({ hashing: 1.25, splitting: 2, minifying: 1.05, copying: 0.5 }).map(
    ([topic, speed]) => ({ topic, speed }),
  );
  expect(describeBreakEven(100, loads)).toBe(
    'Rearguard takes 100 ms longer to start and stop. ' +
      'It breaks even after about 0.2 s of splitting or 0.5 s of hashing, as timed on the other pool. ' +
      'On minifying, the speeds are too close to make up for the start. It never breaks even on copying.',
  );
  expect(describeBreakEven(-5, loads)).toBe('Rearguard starts and stops at least as fast as the faster peer.');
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

it('compares with the best configuration of any peer', () => {
  const times = { rearguard: 100, 'rearguard-msgpackr': 50, tinypool: 400, 'jest-worker-json': 200 };
  const rows = Object.entries(times).map(([name, ms]) => ({ name, results: [{ ms }] }));
  expect(versusBestPeer(rows, rows[0], 'ms')).toMatchObject({ best: { name: 'jest-worker-json' }, ratio: 0.5 });
});

it('has measurements of calls and pipelines: see bench/README.md', () => {
  expect(JSON.parse(read('docs/assets/charts/calls.json')).loads).not.toEqual([]);
  expect(JSON.parse(read('docs/assets/charts/pipeline.json')).runs).not.toEqual([]);
});
