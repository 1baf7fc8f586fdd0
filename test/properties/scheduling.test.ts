import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { executionsOf, forAll } from './support/invariants.js';
import { maxOf, mostly, oneOf, type Rate, rates, scenarios } from './support/scenario.js';

/** A client whose tasks wait for nothing but a worker. */
const unlimited = { api: oneOf('solve', 'run'), order: oneOf('none') };

test('no task waits for long while a worker is idle, even if it was sent behind a slow task', () =>
  forAll(scenarios({ job: { ms: mostly(0, oneOf(1, 5_000)) }, client: unlimited }), 200, (trace) => {
    const LONG_MS = 500;
    for (const { job, at } of trace.clients.flatMap(({ pulled }) => pulled)) {
      const start = Number(executionsOf(trace, [job])[0]?.startedAt);
      for (let from = at; from + LONG_MS < start; from += LONG_MS) {
        const busy = trace.executions.filter(
          (each) => each.startedAt <= from + LONG_MS && Number(each.endedAt) >= from,
        );
        const workers = new Set(busy.map(({ worker }) => worker)).size;
        expect(workers, `busy while ${job.id} waited at ${from}`).toBeGreaterThanOrEqual(
          maxOf(trace.scenario.pool.size),
        );
      }
    }
  }));

test('a single worker starts the tasks of each client in order', () =>
  forAll(
    scenarios({ job: { ms: mostly(0, oneOf(1, 500)) }, client: { order: oneOf('none') }, pool: { size: oneOf(1) } }),
    200,
    (trace) => {
      for (const { jobs } of trace.scenario.clients)
        expect(executionsOf(trace, jobs).map(({ job }) => job.id)).toEqual(jobs.map(({ id }) => id));
    },
  ));

test('a rate delays tasks no longer than it must', () =>
  forAll(
    scenarios({
      job: { ms: oneOf(0) },
      client: { ...unlimited, startAt: oneOf(0), produceMs: oneOf(0) },
      pool: { rate: rates },
    }),
    100,
    ({ executions, scenario }) => {
      const { limit, interval } = scenario.pool.rate as Rate;
      for (const [i, { startedAt }] of executions.entries())
        expect(startedAt).toBeLessThanOrEqual(Math.floor(i / limit) * (interval + 1) + 2);
    },
  ));

test('streams get equal shares of the workers, whenever they start and however long their tasks take', () =>
  forAll(
    scenarios({
      client: {
        ...unlimited,
        api: oneOf('solve'),
        produceMs: oneOf(0),
        startAt: fc.nat(600),
        jobs: oneOf(8, 20, 40).map((ms) => Array.from({ length: 1_200 / ms }, () => ({ id: '', ms }))),
      },
      pool: {
        size: oneOf(1, 2),
        concurrencyPerWorker: oneOf(1),
        queueCapacity: oneOf(undefined),
      },
    }).filter(({ clients }) => clients.length > 1),
    80,
    (trace) => {
      const { clients, pool } = trace.scenario;
      const streams = clients.map(({ jobs }) => executionsOf(trace, jobs));
      const from = Math.max(...clients.map(({ startAt = 0 }) => startAt));
      const until = Math.min(...streams.map((executions) => Number(executions.at(-1)?.startedAt)));
      const shares = streams.map((executions) =>
        executions.reduce((ms, { startedAt, job }) => (startedAt >= from && startedAt < until ? ms + job.ms : ms), 0),
      );
      // Each worker may hold two of the longest tasks, and a stream may be one more ahead.
      expect(Math.max(...shares) - Math.min(...shares)).toBeLessThanOrEqual((2 * maxOf(pool.size) + 1) * 40);
    },
  ));
