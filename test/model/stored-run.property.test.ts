import { describe, expect, it } from 'vitest';
import {
  type Controller,
  type Fleet,
  pass,
  passUntil,
  type RunOptions,
  resultsOf,
  settle,
  sleep,
} from '../support/fleet/fleet.js';
import {
  dueFor,
  expectAll,
  expectKeysKept,
  expectOnceInOrder,
  holds,
  withChildren,
} from '../support/fleet/promises.js';
import {
  ATTEMPTS,
  addHost,
  choresOf,
  disturb,
  HOST_CHANGES,
  HOST_FAULTS,
  poolOptionsOf,
  type Scenario,
  scenarios,
  streamOptionsOf,
  unfencedOf,
} from '../support/fleet/scenario.js';
import { expectConservation, latest } from '../support/mission.js';

const TAKEOVERS = [
  'kill controller',
  'kill controller',
  'stop controller',
  'add standby',
  'await last result',
] as const;
const EVERYTHING = [...TAKEOVERS, ...HOST_CHANGES, ...HOST_FAULTS, 'restart server', 'cut controller off'] as const;

/** Plays a scenario until a controller has completed the run. */
async function play(fleet: Fleet, scenario: Scenario, more: RunOptions = {}) {
  const tasks = choresOf(scenario);
  const { scheduler, silenceMs, storageBytes } = scenario.features;
  async function* slowly(from: number) {
    for (const chore of tasks.slice(from)) yield sleep(30).then(() => chore);
  }
  const options = {
    ...poolOptionsOf(scenario),
    ...streamOptionsOf(scenario),
    ...(scheduler && { scheduler: scheduler === 'array' ? tasks : slowly }),
    leaseTimeout: silenceMs,
    // The errors of many tasks would not fit.
    storageBytes: withChildren(tasks).filter(({ fails }) => fails).length < 5 ? storageBytes : undefined,
    ...more,
  };
  const controllers: Controller[] = [];
  const start = () => controllers.push(fleet.run(tasks, { ...options, whenLeft: 'keep' }));
  const living = () => controllers.filter(({ ending }) => !ending);
  const isComplete = () => controllers.some(({ ending }) => ending === 'completed');
  const unfenced = unfencedOf(scenario);
  for (const _ of scenario.hosts) addHost(fleet, scenario);
  start();
  for (const incident of scenario.incidents) {
    const { after, kind, ms } = incident;
    await pass(after);
    const last = `${tasks.length - 1}`;
    for (let ms = 0; kind === 'await last result' && ms < 5_000; ms += 10)
      if (!controllers.some(({ results }) => results.includes(last))) await pass(10);
    if (isComplete()) break;
    const [oldest] = living();
    if (kind === 'kill controller') oldest?.kill();
    if (kind === 'stop controller') void oldest?.pool$.terminate();
    if (kind === 'drain') oldest?.pool$.drain();
    if (kind === 'cut controller off') oldest?.cutOff(ms);
    unfenced.push(...disturb(fleet, scenario, incident));
    if (living().length === 0) await pass(ms);
    if (living().length === 0 || kind === 'add standby' || kind === 'stop controller') start();
  }
  await passUntil('the run is complete', () => {
    if (living().length > 0) return false;
    for (const { ending } of controllers)
      expect(String(ending)).toMatch(/^(completed|killed|AbortError|ReplacedError)|unknown how it ended/);
    return isComplete() || !start();
  });
  for (const { results, pool$ } of controllers) {
    if (more.rerun !== 'repeat') expectOnceInOrder(results, tasks, scenario);
    expectConservation(latest(pool$.status$));
  }
  // A controller that comes after the end begins a new run.
  const nextRunAt = fleet.runsBegunAt[1] ?? Number.POSITIVE_INFINITY;
  const deliveries = controllers
    .flatMap(({ results, times }) => results.map((result, at) => ({ result, time: times[at] as number })))
    .filter(({ time }) => time <= nextRunAt)
    .sort((a, b) => a.time - b.time);
  const executions = fleet.executions.filter(({ from }) => from < nextRunAt);
  const fenced = executions.filter(({ host }) => !unfenced.includes(host));
  const results = [...new Set(deliveries.map(({ result }) => result))];
  expectOnceInOrder(results, tasks, scenario);
  expectKeysKept(executions, unfenced, scenario);
  return { controllers, tasks, results, deliveries, executions, fenced };
}

describe('a stored run, with any features', () => {
  it(
    'loses nothing, and begins no task whose result was delivered, whatever fails',
    holds(scenarios(EVERYTHING), async (fleet, scenario) => {
      const { tasks, results, deliveries, fenced } = await play(fleet, scenario);
      expectAll(results, tasks);
      const late = fenced.filter(({ chore, from }) =>
        deliveries.some(({ result, time }) => result === chore.name && time < from),
      );
      expect(
        late.map(({ chore }) => chore.name),
        'begun after its delivery',
      ).toEqual([]);
    }),
  );

  it(
    'makes each attempt once, and keeps the waits between them, if only controllers die',
    holds(scenarios([...TAKEOVERS, ...HOST_CHANGES], { isLossy: false }), async (fleet, scenario) => {
      const { controllers, tasks, results, deliveries, executions } = await play(fleet, scenario);
      expect(fleet.runStreams, 'streams left').toEqual([]);
      const settled = controllers.map(({ pool$ }) => latest(pool$.status$)).map(({ done, failed }) => done + failed);
      expect(Math.max(...settled), 'tasks counted').toBe(withChildren(tasks).length);
      const { grouping, order, retryMs = 0 } = scenario.features;
      expectAll(results, tasks);
      for (const { results: own, times } of controllers) {
        // A dead letter counts as taken only with the last result of its task.
        const early = own.filter(
          (result, i) => !result.endsWith('!') && (times[i] as number) < (times.at(-1) as number) - 500,
        );
        const again = deliveries.filter(({ result, time }) => early.includes(result) && time > Math.max(...times));
        expect(again, 'delivered again').toEqual([]);
      }
      // A terminated worker takes other tasks with it.
      if (tasks.some(({ hangs }) => hangs === 'for ever')) return;
      // A bad task fails its whole window at first, and a generator may make others give way.
      if (tasks.some(({ fails, values }) => (grouping === 'window' && fails) || (order === 'ordered' && values)))
        return;
      for (const chore of withChildren(tasks).filter(({ values }) => values === undefined)) {
        const own = executions.filter((each) => each.chore.name === chore.name);
        const due = [1, 2, 3].slice(0, Math.min(ATTEMPTS, (chore.fails ?? 0) + 1));
        expect(
          own.map(({ attempt }) => attempt),
          `attempts of ${chore.name}`,
        ).toEqual(due);
        for (const [at, { from }] of own.slice(1).entries())
          expect(from - (own[at]?.to ?? 0), `wait of ${chore.name}`).toBeGreaterThanOrEqual(retryMs);
      }
    }),
  );

  it(
    'begins no task twice with maxAttempts: 1, and gives each an outcome',
    // As on one machine, a task runs again if its worker crashes between its end and its answer.
    holds(scenarios(EVERYTHING.filter((kind) => kind !== 'add fragile host')), async (fleet, scenario) => {
      const plain = scenario.tasks.map(({ values, fails, ...rest }) => rest);
      const { tasks, results, executions } = await play(
        fleet,
        { ...scenario, tasks: plain },
        { maxAttempts: 1, retry: undefined },
      );
      const names = executions.map(({ chore }) => chore.name);
      expect(
        names.filter((name, at) => names.indexOf(name) < at),
        'begun twice',
      ).toEqual([]);
      expect(
        tasks.map(({ name }) => name).filter((name) => !results.includes(name) && !results.includes(`${name}!`)),
        'lost',
      ).toEqual([]);
    }),
  );

  it(
    'gives each task an outcome with any rule for reruns and few attempts',
    holds(scenarios(EVERYTHING), async (fleet, scenario) => {
      const rerun = (['skip', 'repeat', 'fail'] as const)[scenario.tasks.length % 3];
      const { tasks, results } = await play(fleet, scenario, { rerun, maxAttempts: 2 });
      const due = tasks.filter(({ name }) => !results.includes(`${name}!`)).flatMap(dueFor);
      expect(
        due.filter((result) => !results.includes(result)),
        'lost',
      ).toEqual([]);
    }),
  );

  it(
    'finishes every task that any controller has begun before it is drained',
    holds(
      scenarios(['kill controller', 'drain', 'drain', ...HOST_CHANGES], { isLossy: false }),
      async (fleet, scenario) => {
        const { tasks, results, executions } = await play(fleet, scenario);
        // A controller that is drained while it waits leaves the run to the next one.
        if (fleet.runStreams.length > 0) return;
        const begun = tasks.findLastIndex(({ name }) => executions.some(({ chore }) => chore.name === name));
        expectAll(results, tasks.slice(0, begun + 1));
      },
    ),
  );

  it(
    'leaves nothing behind whenever it is cancelled, so the next run is whole',
    holds(scenarios(['cancel'], { isLossy: false }), async (fleet, scenario) => {
      const tasks = choresOf(scenario);
      const start = () => fleet.run(tasks, { ...poolOptionsOf(scenario), ...streamOptionsOf(scenario) });
      for (const _ of scenario.hosts) addHost(fleet, scenario);
      for (const { after } of scenario.incidents) {
        const { pool$ } = start();
        await pass(after);
        await settle('the run has ended', [pool$.terminate()]);
        expect(fleet.runStreams, 'streams left').toEqual([]);
        expect(
          fleet.executions.filter(({ to }) => to > Date.now()),
          'running',
        ).toEqual([]);
      }
      expectAll(await resultsOf(start()), tasks);
    }),
  );
});
