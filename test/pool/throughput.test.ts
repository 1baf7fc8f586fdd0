import { expect, it } from 'vitest';
import { INITIAL_STATUS, type PlainStatus, ThroughputMeter } from '../../src/pool/status.js';

const status = (done: number, rest: Partial<PlainStatus> = {}): PlainStatus => ({ ...INITIAL_STATUS, done, ...rest });
const worker = (busyTime: number, state: 'busy' | 'idle' = 'idle') => ({ id: 1, state, tasks: 1, busyTime });

it('reports the mean since the start on the first sample', () => {
  expect(new ThroughputMeter(1_000, 1).read(status(50), 6_000).rate).toBe(10);
});

it('has no throughput at the start', () => {
  expect(new ThroughputMeter(0, 1).read(status(0, { total: 5 }), 0)).toMatchObject({
    rate: 0,
    remainingTime: undefined,
  });
});

it('discards old throughput', () => {
  const gauge = new ThroughputMeter(0, 1);
  for (let s = 1; s <= 10; s++) gauge.read(status(1_000 * s), 1_000 * s);
  for (let s = 11; s <= 20; s++) gauge.read(status(10_000 + 100 * (s - 10)), 1_000 * s);
  expect(gauge.read(status(11_100), 21_000).rate).toBe(100);
});

it('uses a longer window at low throughput', () => {
  const gauge = new ThroughputMeter(0, 1);
  for (let s = 1; s <= 25; s++) gauge.read(status(Math.floor(s / 5)), 1_000 * s);
  expect(gauge.read(status(5), 25_100).rate).toBeCloseTo(0.2, 2);
});

it('keeps no samples beyond the longest window', () => {
  const gauge = new ThroughputMeter(0, 1);
  for (let ms = 0; ms <= 600_000; ms += 50) gauge.read(status(0), ms);
  expect((gauge as unknown as { samples: unknown[] }).samples.length).toBeLessThan(125);
});

it('estimates the remaining time until the total is reached', () => {
  const gauge = new ThroughputMeter(0, 1);
  expect(gauge.read(status(10, { failed: 5, cancelled: 5, total: 60 }), 1_000).remainingTime).toBe(2_000);
  expect(gauge.read(status(60, { total: 60 }), 1_100).remainingTime).toBe(0);
  expect(gauge.read(status(60), 1_200).remainingTime).toBeUndefined();
});

it('reports the utilization of a worker', () => {
  const gauge = new ThroughputMeter(0, 2);
  expect(gauge.read(status(1, { workers: [worker(500)] }), 1_000).workers[0]?.utilization).toBe(0.25);
  expect(gauge.read(status(1, { workers: [worker(9_000)] }), 2_000).workers[0]?.utilization).toBe(1);
});

it('counts a worker as busy if it returns nothing for the whole window', () => {
  const gauge = new ThroughputMeter(0, 1);
  expect(gauge.read(status(0, { workers: [worker(0, 'busy')] }), 9_000).workers[0]?.utilization).toBe(1);
  expect(gauge.read(status(0, { workers: [worker(0, 'idle')] }), 9_000).workers[0]?.utilization).toBe(0);
});
