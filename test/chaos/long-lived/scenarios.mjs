// Fault scenarios for a long-lived pool. Each starts with all workers healthy, and throws if a guarantee is violated.
import { setTimeout as pause } from 'node:timers/promises';
import { SIZE } from './harness.mjs';
import { check, eventually, expectFailures, MODES, RETRY, runTasks, textOf, waitUntilHealthy } from './run-tasks.mjs';

/** Defects that the worker itself recognises, so that it starts no further task. */
const KNOWN = ['trap', 'wrappedTrap', 'listed', 'asking'];

/** Enough to reach every worker. */
const SLOW_CALLS = { count: 20, taskAt: () => ({ ms: 10 }) };

/** Draws the numbers of some tasks, one from each of `parts` equal parts. */
const spread = (random, count, parts) =>
  Array.from({ length: parts }, (_, part) => Math.floor((part * count) / parts) + random.between(0, count / parts - 2));

const withDefect = (defect) => async (harness, job, random) => {
  const at = random.between(0, job.count >> 1);
  const result = await runTasks(harness, { ...job, retry: RETRY, taskAt: (n) => n === at && { defect } });
  // Calls wait for another worker only once three of them have failed on the broken one.
  expectFailures(result, job.mode === 'run' ? [...result.failures.keys()].slice(0, 2) : []);
};

const SCENARIOS = {
  /** With `retry`, no task of a stream fails because one of the four workers is broken. */
  'broken worker': withDefect('plain'),

  /** Without `retry`, a trap fails only its own task. */
  async traps(harness, job, random) {
    const defects = new Map(
      spread(random, job.count, 3).map((n, at) => [n, at === 0 ? 'trap' : random.pick(...KNOWN)]),
    );
    expectFailures(await runTasks(harness, { ...job, taskAt: (n) => ({ defect: defects.get(n) }) }), [
      ...defects.keys(),
    ]);
  },

  /** Tasks that fail in every worker do not cause a worker to be replaced. */
  async 'bad tasks'(harness, job, random) {
    const bad = spread(random, job.count, 40);
    const result = await runTasks(harness, { ...job, retry: RETRY, taskAt: (n) => ({ isBad: bad.includes(n) }) });
    expectFailures(result, bad);
    check(result.workers.size <= SIZE, `${bad.length} bad tasks cost ${result.workers.size - SIZE} workers`);
  },

  /** A requested delay does not use up a retry, so these tasks need no `retry`. */
  async 'retry after'(harness, job, random) {
    const waits = new Map(spread(random, job.count, 8).map((n) => [n, random.between(0, 40)]));
    expectFailures(await runTasks(harness, { ...job, taskAt: (n) => ({ waitMs: waits.get(n) }) }));
  },

  /** Workers end while `setup` fails. A call that fails meanwhile names the cause. */
  async outage(harness, job, random) {
    const victims = random.pick(1, 3, SIZE, SIZE);
    harness.beginOutage();
    for (let gone = 0; gone < victims; gone++) {
      const before = await harness.lostWorkers();
      await runTasks(harness, { count: 1, taskAt: () => ({ drops: true }) });
      await eventually(async () => (await harness.lostWorkers()) === before && 'the worker that dropped is not lost');
    }
    const { failures } = await runTasks(harness, { count: 100 });
    for (const error of failures.values())
      check(/the database is unavailable/.test(textOf(error)), `a call failed without the cause: ${textOf(error)}`);
    check(victims === SIZE || failures.size === 0, `${failures.size} calls failed although workers were left`);
    await pause(random.between(100, 600));
    harness.repair();
    await waitUntilHealthy(harness);
    expectFailures(await runTasks(harness, job));
  },

  /** Size and rate change under load. The new values hold afterwards. */
  async resize(harness, job, random) {
    const sizes = new Map(spread(random, job.count, 3).map((n) => [n + 1, random.pick(2, 2, 6)]));
    const changes = [];
    const onSettled = (settled) => {
      if (!sizes.has(settled)) return;
      changes.push(harness.resize(sizes.get(settled)));
      harness.pool.setRate(changes.length % 2 === 0 ? { limit: 500, interval: 10 } : undefined);
    };
    expectFailures(await runTasks(harness, { ...job, onSettled }));
    await Promise.all(changes);
    await waitUntilHealthy(harness, [...sizes.values()].at(-1));

    const rate = { limit: random.between(1, 10), interval: 30 };
    const startedAt = performance.now();
    harness.pool.setRate(rate);
    expectFailures(await runTasks(harness, { ...job, count: 4 * rate.limit }));
    const ms = performance.now() - startedAt;
    check(ms >= 3 * rate.interval - 3, `${4 * rate.limit} tasks took only ${ms} ms at ${JSON.stringify(rate)}`);
    harness.pool.setRate(undefined);
    await harness.resize(SIZE);
  },

  /** Overlapping deployments replace every worker under load, while one crashes and the size changes. */
  async deployment(harness, job, random) {
    const old = await runTasks(harness, SLOW_CALLS);
    const [exitAt, resizeAt, ...deployAt] = random.shuffled(spread(random, job.count, 5));
    const size = random.pick(2, 5);
    const rollingRestarts = [];
    const onSettled = (settled) => {
      if (settled - 1 === resizeAt) harness.resize(size);
      if (deployAt.includes(settled - 1)) rollingRestarts.push(harness.pool.recycleWorkers().catch(textOf));
    };
    expectFailures(await runTasks(harness, { ...job, onSettled, taskAt: (n) => ({ exits: n === exitAt }) }));
    for (const error of await Promise.all(rollingRestarts)) check(!error, `a good deployment failed: ${error}`);
    const { workers } = await runTasks(harness, SLOW_CALLS);
    check(![...workers].some((name) => old.workers.has(name)), 'an old worker still answers');
    harness.resize(SIZE);
  },

  /** Code that cannot start costs one worker and no task, however often it is deployed. */
  async 'bad deployment'(harness, job, random) {
    for (let left = random.between(2, 3); left > 0; left--) {
      harness.deploy(random.pick('import "./missing.mjs";', 'a typing error', 'process.exit(5);'));
      const [result, error] = await Promise.all([runTasks(harness, job), harness.pool.recycleWorkers().catch(textOf)]);
      expectFailures(result);
      check(/^SpawnError/.test(error), `a bad deployment ended with ${error}`);
    }
    await waitUntilHealthy(harness, SIZE - 1);
    harness.deploy();
    await harness.pool.recycleWorkers();
  },

  /** Combines the faults, in a stream and in calls. Tasks may fail, but only because of an injected fault. */
  async storm(harness, job, random) {
    const count = job.count >> 1;
    const faults = [{ defect: 'plain' }, { defect: random.pick(...KNOWN) }, { waitMs: 20 }, { waitMs: 5 }];
    const behaviours = new Map(random.shuffled(spread(random, count, 4)).map((n, at) => [n, faults[at]]));
    const [exitAt, outageAt, resizeAt] = [0, 1, 2].map(() => random.between(1, count));
    const [size, outageMs] = [random.pick(3, 5), random.between(50, 300)];
    const changes = [];
    const onSettled = (settled) => {
      if (settled === resizeAt) changes.push(harness.resize(size));
      if (settled !== outageAt) return;
      harness.beginOutage();
      changes.push(pause(outageMs).then(harness.repair));
    };
    const results = await Promise.all([
      runTasks(harness, { ...job, count, retry: RETRY, taskAt: (n) => behaviours.get(n), onSettled }),
      runTasks(harness, { count, retry: RETRY, taskAt: (n) => ({ exits: n + 1 === exitAt }) }),
    ]);
    for (const error of results.flatMap(({ failures }) => [...failures.values()]))
      check(
        /broken|unreachable|the database is unavailable/.test(textOf(error)),
        `a task failed with ${textOf(error)}`,
      );
    await Promise.all(changes);
    await harness.resize(SIZE);
  },
};

export const SCENARIO_NAMES = Object.keys(SCENARIOS);

/** Runs one scenario with about `count` tasks (at least 200), and waits until all workers are healthy again. */
export async function runScenario(harness, name, count, random) {
  const mode = random.pick(...Object.keys(MODES));
  try {
    await SCENARIOS[name](harness, { count, mode }, random);
    harness.repair();
    await waitUntilHealthy(harness);
  } catch (error) {
    throw new Error(`${name} (${mode}): ${textOf(error)}`);
  }
}
