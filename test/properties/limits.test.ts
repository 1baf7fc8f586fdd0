import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { executionsOf, expectRate, forAll } from './support/invariants.js';
import {
  children,
  crashes,
  failures,
  keyLimits,
  maxOf,
  mostly,
  oneOf,
  pauses,
  type Rate,
  rates,
  resizes,
  type Scenario,
  scenarios,
} from './support/scenario.js';

const capacityOf = ({ pool }: Scenario) => Number(pool.queueCapacity) + maxOf(pool.size) * pool.concurrencyPerWorker;

const countUntil = (time: number, times: readonly (number | undefined)[]) =>
  times.filter((each) => Number(each) <= time).length;

test('a stream has at most queueCapacity + size × concurrencyPerWorker unsettled tasks', () =>
  forAll(scenarios({ job: { failures }, pool: { queueCapacity: oneOf(1, 2, 5) }, actions: pauses }), 200, (trace) => {
    for (const { client, pulled } of trace.clients) {
      if (client.api === 'run') continue;
      const settledAt = client.jobs.map((job) => executionsOf(trace, [job]).at(-1)?.endedAt);
      const unsettled = pulled.map(({ at }, i) => i + 1 - countUntil(at, settledAt));
      expect(Math.max(...unsettled)).toBeLessThanOrEqual(capacityOf(trace.scenario));
    }
  }));

test('workers are at most queueCapacity + slots tasks ahead of the consumer', () =>
  forAll(
    scenarios({
      job: { failures: mostly(0, oneOf(1)) },
      client: { retries: oneOf(1), perKey: mostly(undefined, keyLimits) },
      pool: { queueCapacity: oneOf(1, 2, 5) },
    }),
    200,
    (trace) => {
      for (const { client, results } of trace.clients) {
        if (client.api === 'run') continue;
        const consumedAt = results.map(({ at }) => at);
        const starts = executionsOf(trace, client.jobs).filter(({ attempt }) => attempt === 1);
        const ahead = starts.map(({ startedAt }, i) => i + 1 - countUntil(startedAt, consumedAt));
        expect(Math.max(...ahead)).toBeLessThanOrEqual(capacityOf(trace.scenario));
      }
    },
  ));

test('generators wait for a slow consumer', () =>
  forAll(
    scenarios({
      job: { parts: fc.nat(20), ms: oneOf(0, 0, 1) },
      client: { api: oneOf('iterate', 'processResult') },
      pool: { queueCapacity: oneOf(1, 2, 5) },
      maxClients: 2,
    }),
    150,
    (trace) => {
      for (const { client, results } of trace.clients) {
        const executions = executionsOf(trace, client.jobs);
        const yieldedAt = executions.flatMap((execution) => execution.yieldedAt);
        const consumedAt = results.map(({ at }) => at);
        for (const at of new Set(yieldedAt)) {
          // Each running generator may hold one value that it cannot send yet.
          const running = executions.filter(({ startedAt, endedAt }) => startedAt <= at && at <= Number(endedAt));
          const ahead = countUntil(at, yieldedAt) - countUntil(at, consumedAt);
          expect(ahead).toBeLessThanOrEqual(capacityOf(trace.scenario) + running.length);
        }
      }
    },
  ));

test('the rate holds across streams, calls, retries and crashes', () =>
  forAll(
    scenarios({ job: { failures, children }, pool: { rate: rates }, actions: pauses, faults: crashes }),
    150,
    ({ executions, scenario }) => expectRate(executions, scenario.pool.rate as Rate),
  ));

test('a paused pool starts no task that was submitted or failed during the pause', () =>
  forAll(
    scenarios({ job: { failures }, actions: pauses }).filter(({ actions }) => actions.length === 1),
    150,
    (trace) => {
      const { at: from, ms } = trace.scenario.actions[0] as { at: number; ms: number };
      for (const { job, at } of trace.clients.flatMap(({ pulled }) => pulled)) {
        let queuedAt = at;
        for (const { startedAt, endedAt } of executionsOf(trace, [job])) {
          if (queuedAt > from) expect(startedAt, job.id).toBeGreaterThanOrEqual(from + ms);
          queuedAt = Number(endedAt);
        }
      }
    },
  ));

test('tasks that are submitted after resize() run on at most `size` workers at a time', () =>
  forAll(
    scenarios({ actions: resizes }).filter(({ actions }) => actions.length <= 1),
    150,
    (trace) => {
      const [action] = trace.scenario.actions;
      const { at: from, size } = action?.do === 'resize' ? action : { at: -1, size: trace.scenario.pool.size };
      const jobs = trace.clients.flatMap(({ pulled }) => pulled.filter(({ at }) => at > from).map(({ job }) => job));
      const later = executionsOf(trace, jobs);
      for (const execution of later) {
        const running = [execution, ...execution.alongside.filter((other) => later.includes(other))];
        expect(new Set(running.map(({ worker }) => worker)).size).toBeLessThanOrEqual(maxOf(size));
      }
    },
  ));

test('a worker runs at most recycle.maxTasks attempts', () =>
  forAll(
    scenarios({ job: { failures }, pool: { recycle: fc.record({ maxTasks: oneOf(1, 3, 7) }) }, faults: crashes }),
    150,
    ({ executions, scenario }) => {
      const counts = executions.map(({ worker }) => executions.filter((other) => other.worker === worker).length);
      expect(Math.max(...counts)).toBeLessThanOrEqual(Number(scenario.pool.recycle?.maxTasks));
    },
  ));
