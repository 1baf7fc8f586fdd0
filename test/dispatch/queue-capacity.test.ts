import { workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { expect, test } from 'vitest';
import { all } from '../support/pools.js';
import { inVirtualTime, wait } from '../support/virtual-time.js';

const STEP_MS = 1_000;
const range = (count: number) => [...Array(count).keys()];
const elapsedSteps = () => Math.round(Date.now() / STEP_MS);

test.each([
  { size: 8, concurrencyPerWorker: 1, queueCapacity: 1 },
  { size: 2, concurrencyPerWorker: 600 },
])('all slots are used with %j', (options) =>
  inVirtualTime(async () => {
    const scheduler = range(options.size * options.concurrencyPerWorker);
    await all(workerPool({ ...options, scheduler, worker: inlineWorker((_: number) => wait(STEP_MS)) }));
    expect(elapsedSteps()).toBe(1);
  }),
);

test('slow generators leave capacity for the other workers', () =>
  inVirtualTime(async () => {
    const starts: number[] = [];
    async function* scheduler() {
      for (const task of range(8)) yield await wait(10).then(() => task);
    }
    const worker = inlineWorker(async function* (task: number) {
      starts.push(elapsedSteps());
      yield task;
      await wait(STEP_MS);
    });
    await all(workerPool({ scheduler, worker, size: 8, queueCapacity: 1 }));
    expect(starts).toEqual(Array(8).fill(0));
  }));

test('a short queue does not limit processConcurrency', () =>
  inVirtualTime(async () => {
    const worker = inlineWorker((task: number) => task);
    const options = { size: 1, queueCapacity: 1, processConcurrency: 20, processResult: () => wait(STEP_MS) };
    await all(workerPool({ ...options, scheduler: range(20), worker }));
    expect(elapsedSteps()).toBe(1);
  }));
