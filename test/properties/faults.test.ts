import { TaskTimeoutError } from 'rearguard';
import { expect, test } from 'vitest';
import { executionsOf, forAll } from './support/invariants.js';
import { crashes, failures, keyLimits, moments, mostly, oneOf, scenarios } from './support/scenario.js';

/** Timers are rounded to whole milliseconds, and the pool reads pending messages before it acts on one. */
const TOLERANCE_MS = 10;

/** The first worker always exists, and usually holds several tasks when it crashes. */
const crashScenarios = scenarios({
  client: { maxCrashes: mostly(3, oneOf(1)) },
  pool: { size: oneOf(1, 2), concurrencyPerWorker: oneOf(1, 2, 3), queueCapacity: oneOf(undefined) },
  faults: crashes,
}).filter(({ faults }) => faults.some(({ worker }) => worker === 1));

test('a crash counts only against the running tasks, which run again in isolation', () =>
  forAll(crashScenarios, 300, (trace) => {
    const { scenario, executions, clients, status } = trace;
    const retries = executions.filter(({ attempt }) => attempt > 1);
    const blamed = [...retries.map(({ job }) => job), ...clients.flatMap(({ failed }) => failed)];
    // A task also counts as running while its result is being sent. Without shared memory, the pool cannot see what
    // was running, and blames a task only if it was alone.
    const perCrash = scenario.hasSharedMemory ? scenario.pool.concurrencyPerWorker + 1 : 1;
    expect(blamed.length).toBeLessThanOrEqual(status.lostWorkers * perCrash);
    for (const execution of executions) {
      const together = [execution, ...execution.alongside.filter(({ worker }) => worker === execution.worker)];
      if (together.some((each) => retries.includes(each))) expect(together.length, execution.job.id).toBe(1);
    }
  }));

test('an attempt is aborted at its timeout, however long it has waited before', () =>
  forAll(
    scenarios({ job: { failures, failsBy: oneOf('hang') }, client: { timeout: oneOf(40, 200) } }),
    200,
    (trace) => {
      for (const { client, failed } of trace.clients) {
        for (const { error } of failed) expect(error).toBeInstanceOf(TaskTimeoutError);
        for (const { job, startedAt, abortedAt } of executionsOf(trace, client.jobs)) {
          if (abortedAt === undefined) continue;
          const late = abortedAt - startedAt - Number(client.timeout);
          expect(late, job.id).toBeGreaterThanOrEqual(0);
          expect(late, job.id).toBeLessThanOrEqual(TOLERANCE_MS);
        }
      }
    },
  ));

test('a worker that ignores a timeout retires after `gracePeriod`, and is terminated after its other tasks', () =>
  forAll(
    scenarios({
      job: { failures, failsBy: oneOf('block') },
      client: { timeout: oneOf(50) },
      pool: { gracePeriod: oneOf(20, 100) },
    }),
    200,
    ({ executions, scenario }) => {
      const blocked = executions.filter(({ job, attempt }) => attempt <= Number(job.failures));
      const firstOfWorker = blocked.filter((each) => each === blocked.find(({ worker }) => worker === each.worker));
      for (const { job, worker, startedAt, endedAt } of firstOfWorker) {
        const deadline = startedAt + 50 + Number(scenario.pool.gracePeriod);
        const ofWorker = executions.filter((each) => each.worker === worker);
        const ends = ofWorker.map((each) => each.startedAt + (blocked.includes(each) ? 50 : Math.min(50, each.job.ms)));
        const late = Number(endedAt) - Math.max(deadline, ...ends);
        expect(Math.max(...ofWorker.map((each) => each.startedAt)), job.id).toBeLessThanOrEqual(
          deadline + TOLERANCE_MS,
        );
        expect(late, job.id).toBeGreaterThanOrEqual(0);
        // The pool checks a retired worker every 25 ms.
        expect(late, job.id).toBeLessThanOrEqual(25 + TOLERANCE_MS);
      }
    },
  ));

test('cancelling aborts the running tasks immediately, and starts no others', () =>
  forAll(scenarios({ job: { failures }, client: { abortAfter: moments } }), 200, (trace) => {
    for (const { client, abortedAt } of trace.clients) {
      if (abortedAt === undefined) continue;
      const withSignal = client.jobs.filter((_, i) => client.api !== 'run' || i % 2 === 0);
      for (const execution of executionsOf(trace, withSignal)) {
        expect(execution.startedAt, execution.job.id).toBeLessThanOrEqual(abortedAt);
        if (Number(execution.endedAt) > abortedAt) expect(execution.abortedAt, execution.job.id).toBe(abortedAt);
      }
    }
  }));

test('a retry waits for its delay, and attempts are numbered from 1', () =>
  forAll(scenarios({ job: { failures } }), 150, (trace) => {
    for (const { jobs, retryDelay = 0 } of trace.scenario.clients) {
      for (const job of jobs) {
        let earliest = 0;
        executionsOf(trace, [job]).forEach(({ attempt, startedAt, endedAt }, i) => {
          expect(attempt, job.id).toBe(i + 1);
          expect(startedAt, job.id).toBeGreaterThanOrEqual(earliest);
          earliest = Number(endedAt) + retryDelay;
        });
      }
    }
  }));

test('a RetryAfterError does not count as a retry, and suspends its key or else its stream', () =>
  forAll(
    scenarios({
      job: { retryAfter: mostly(undefined, oneOf(5, 60)) },
      client: { perKey: mostly(undefined, keyLimits) },
    }),
    200,
    (trace) => {
      for (const { jobs, perKey } of trace.scenario.clients) {
        for (const job of jobs) {
          expect(executionsOf(trace, [job]).map(({ attempt }) => attempt)).toEqual(job.retryAfter ? [1, 2] : [1]);
          const from = Number(executionsOf(trace, [job])[0]?.endedAt);
          const until = from + (job.retryAfter ?? 0);
          const suspended = jobs.filter(({ key }) => !perKey || key === job.key);
          const early = executionsOf(trace, suspended).find(({ startedAt }) => startedAt > from && startedAt < until);
          expect(early?.job.id, `started while ${job.id} was waiting`).toBeUndefined();
        }
      }
    },
  ));
