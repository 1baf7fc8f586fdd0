// Fault scenarios for a long-lived pool. Each starts with all workers healthy, and throws if a guarantee is violated.
import { setTimeout as pause } from 'node:timers/promises';
import { SIZE } from './site.mjs';
import { check, eventually, expectFailures, RETRY, textOf, WAYS, whole, work } from './work.mjs';

/** Defects that the worker itself recognises, so that it starts no further task. */
const KNOWN = ['trap', 'wrappedTrap', 'listed', 'asking'];

/** Draws the numbers of some tasks, one from each of `parts` equal parts. */
const spread = (dice, count, parts) =>
  Array.from({ length: parts }, (_, part) => Math.floor((part * count) / parts) + dice.between(0, count / parts - 2));

const spoiling = (spoils) => async (site, job, dice) => {
  const at = dice.between(0, job.count >> 1);
  expectFailures(await work(site, { ...job, retry: RETRY, taskAt: (n) => n === at && { spoils } }));
};

const EPISODES = {
  /** With `retry`, no task fails because one of the four workers is broken. */
  'broken worker': spoiling('plain'),

  /** Without `retry`, a trap fails only its own task. */
  async traps(site, job, dice) {
    const spoilers = new Map(spread(dice, job.count, 3).map((n, at) => [n, at === 0 ? 'trap' : dice.pick(...KNOWN)]));
    expectFailures(await work(site, { ...job, taskAt: (n) => ({ spoils: spoilers.get(n) }) }), [...spoilers.keys()]);
  },

  /** Tasks that fail in every worker do not cause a worker to be replaced. */
  async 'bad tasks'(site, job, dice) {
    const bad = spread(dice, job.count, 40);
    const result = await work(site, { ...job, retry: RETRY, taskAt: (n) => ({ isBad: bad.includes(n) }) });
    expectFailures(result, bad);
    check(result.workers.size <= SIZE, `${bad.length} bad tasks cost ${result.workers.size - SIZE} workers`);
  },

  /** A requested delay does not use up an attempt, so these tasks need no `retry`. */
  async 'retry after'(site, job, dice) {
    const waits = new Map(spread(dice, job.count, 8).map((n) => [n, dice.between(0, 40)]));
    expectFailures(await work(site, { ...job, taskAt: (n) => ({ waitMs: waits.get(n) }) }));
  },

  /** Workers end while `setup` fails. A call that fails meanwhile names the cause. */
  async outage(site, job, dice) {
    const victims = dice.pick(1, 3, SIZE, SIZE);
    site.beginOutage();
    for (let gone = 0; gone < victims; gone++) {
      const before = await site.lostWorkers();
      await work(site, { count: 1, taskAt: () => ({ drops: true }) });
      await eventually(async () => (await site.lostWorkers()) === before && 'the worker that dropped is not lost');
    }
    const { failures } = await work(site, { count: 100 });
    for (const error of failures.values())
      check(/the database is away/.test(textOf(error)), `a call failed without the cause: ${textOf(error)}`);
    check(victims === SIZE || failures.size === 0, `${failures.size} calls failed although workers were left`);
    await pause(dice.between(100, 600));
    site.repair();
    await whole(site);
    expectFailures(await work(site, job));
  },

  /** Size and rate change under load. The new values hold afterwards. */
  async resize(site, job, dice) {
    const sizes = new Map(spread(dice, job.count, 3).map((n) => [n + 1, dice.pick(2, 2, 6)]));
    const changes = [];
    const onSettled = (settled) => {
      if (!sizes.has(settled)) return;
      changes.push(site.resize(sizes.get(settled)));
      site.pool.setRate(changes.length % 2 === 0 ? { limit: 500, interval: 10 } : undefined);
    };
    expectFailures(await work(site, { ...job, onSettled }));
    await Promise.all(changes);
    await whole(site, [...sizes.values()].at(-1));

    const rate = { limit: dice.between(1, 10), interval: 30 };
    const began = performance.now();
    site.pool.setRate(rate);
    expectFailures(await work(site, { ...job, count: 4 * rate.limit }));
    const ms = performance.now() - began;
    check(ms >= 3 * rate.interval - 3, `${4 * rate.limit} tasks took only ${ms} ms at ${JSON.stringify(rate)}`);
    site.pool.setRate(undefined);
    await site.resize(SIZE);
  },

  /** Combines the faults, in a stream and in calls. Tasks may fail, but only because of an injected fault. */
  async storm(site, job, dice) {
    const count = job.count >> 1;
    const faults = [{ spoils: 'plain' }, { spoils: dice.pick(...KNOWN) }, { waitMs: 20 }, { waitMs: 5 }];
    const deeds = new Map(dice.shuffled(spread(dice, count, 4)).map((n, at) => [n, faults[at]]));
    const [exitAt, outageAt, resizeAt] = [0, 1, 2].map(() => dice.between(1, count));
    const [size, outageMs] = [dice.pick(3, 5), dice.between(50, 300)];
    const changes = [];
    const onSettled = (settled) => {
      if (settled === resizeAt) changes.push(site.resize(size));
      if (settled !== outageAt) return;
      site.beginOutage();
      changes.push(pause(outageMs).then(site.repair));
    };
    const results = await Promise.all([
      work(site, { ...job, count, retry: RETRY, taskAt: (n) => deeds.get(n), onSettled }),
      work(site, { count, retry: RETRY, taskAt: (n) => ({ exits: n + 1 === exitAt }) }),
    ]);
    for (const error of results.flatMap(({ failures }) => [...failures.values()]))
      check(/broken|unreachable|the database is away/.test(textOf(error)), `a task failed of ${textOf(error)}`);
    await Promise.all(changes);
    await site.resize(SIZE);
  },
};

export const EPISODE_NAMES = Object.keys(EPISODES);

/** Runs one scenario with about `count` tasks (at least 200), and waits until all workers are healthy again. */
export async function play(site, name, count, dice) {
  const way = dice.pick(...Object.keys(WAYS));
  try {
    await EPISODES[name](site, { count, way }, dice);
    site.repair();
    await whole(site);
  } catch (error) {
    throw new Error(`${name} (${way}): ${textOf(error)}`);
  }
}
