import pLimit from 'p-limit';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { BrowserName } from '../../support/browsers.mjs';
import { supportedValuesColumn } from '../../support/supported-values-table.js';
import { IS_RELEASE } from '../release.js';
import type { Scenarios } from './app/main.js';
import { buildApp, bundlesOf, installApp, type Serving, serveDev, servePreview } from './support/app.js';
import { BROWSER, INSECURE_HOST } from './support/browsers.js';
import { type Engine, evaluateAsJson, startEngine, type Tab } from './support/engine.js';

interface Variant extends Serving {
  readonly name: string;
  readonly from: 'dev' | 'build';
  readonly browser: BrowserName;
}
const builds = [
  { name: 'a build, isolated', from: 'build', isolated: true },
  { name: 'a build, not isolated', from: 'build', isolated: false },
  { name: 'a build, on plain http', from: 'build', isolated: false, host: INSECURE_HOST },
] as const;
const devServers = (
  [
    { name: 'a dev server, isolated', from: 'dev', isolated: true },
    { name: 'a dev server, not isolated', from: 'dev', isolated: false },
  ] as const
).filter(({ isolated }) => isolated || IS_RELEASE);
/** A dev server sends the same code to every browser, so one browser is enough for it. */
const variants: Variant[] = [...builds, ...(BROWSER === 'chromium' ? devServers : [])].map((way) => ({
  ...way,
  browser: BROWSER,
}));

const odd = (message: string) => expect.objectContaining({ name: 'Odd', message, code: 'ODD' });
const lost = (reason: string, more = {}) =>
  expect.objectContaining({ name: 'WorkerLostError', message: expect.stringContaining(reason), ...more });

/** Firefox writes an unhandled rejection of a worker into the console even if the worker prevents that. */
const FIREFOX_REJECTION = /^Odd: rejected$/;

/** The worker of the scenarios has a `teardown`, so in development, any scenario that loses a worker may log this. */
const TEARDOWN_SKIPPED = /REARGUARD_TEARDOWN_SKIPPED/;

/** Matches Node's built-in modules and Vite's stubs for them, but not the page's other script. */
const LEAKED = /["'`]node:|__vite-browser-external|\brequire\(["'`]|(?<!["'`])from ?["'`](?!\.\/)/;

/** The result or error of a scenario, and the errors that the page logged while it ran. */
interface Outcome {
  readonly value?: unknown;
  readonly error?: unknown;
  readonly complaints: readonly string[];
}

let built: string;
let engine: Engine;
/** The scenarios are slow but use little CPU, so several pages run concurrently. */
const limit = pLimit(3);
const reports = new Map<Variant, Promise<Map<string, Outcome>>>();

beforeAll(async () => {
  engine = await startEngine();
  built = installApp('build');
  expect(await buildApp(built)).toEqual([]);
  for (const variant of variants) {
    const report = limit(() => runScenarios(variant));
    // The tests that await it report its error.
    report.catch(() => undefined);
    reports.set(variant, report);
  }
});
afterAll(async () => {
  await engine?.close();
  await Promise.allSettled(reports.values());
});

/** Opens the page in one configuration, and runs each of its scenarios. */
async function runScenarios(variant: Variant): Promise<Map<string, Outcome>> {
  const served =
    variant.from === 'dev'
      ? await serveDev(installApp(variant.isolated ? 'dev-isolated' : 'dev'), variant)
      : await servePreview(built, { ...variant, isStrict: true });
  let tab: Tab | undefined;
  try {
    tab = await engine.open(served.url);
    const outcomes = new Map<string, Outcome>();
    for (const name of await evaluateAsJson<string[]>(tab, 'Object.keys(scenarios)')) {
      await tab.takeLogs();
      outcomes.set(name, { ...(await runScenario(tab, name)), complaints: await tab.takeLogs() });
    }
    expect(served.warnings).toEqual([]);
    return outcomes;
  } finally {
    await tab?.close();
    await served.close();
  }
}

async function runScenario(tab: Tab, name: string): Promise<{ value: unknown } | { error: unknown }> {
  try {
    let end: { value: unknown } | { error: unknown } | undefined;
    evaluateAsJson(tab, `scenarios.${name}()`).then(
      (value) => (end = { value }),
      (error) => (end = { error }),
    );
    await vi.waitUntil(() => end && tab.countWorkers() === 0, { timeout: 180_000 });
    return end as { value: unknown } | { error: unknown };
  } catch (error) {
    return { error };
  }
}

test('the bundles contain no Node modules', () => {
  const { page, workers } = bundlesOf(built);
  // The page, and the inline worker runtime that it loads on demand.
  expect(page).toHaveLength(2);
  expect(workers).toHaveLength(5);
  for (const code of [...page, ...workers]) expect(code).not.toMatch(LEAKED);
});

describe.each(variants)('$browser, from $name', (variant) => {
  const isSecure = variant.host === undefined;
  const isDevelopment = variant.from === 'dev';

  let outcomes: Map<string, Outcome> | undefined;
  // The page may have to wait for its turn.
  beforeAll(async () => {
    outcomes = await reports.get(variant);
  }, 900_000);

  const onceLost = (lostWorkers: number, failures: unknown[]) => ({ done: 200, lostWorkers, failures });

  /** Returns the result of a scenario. `expected` matches the errors that it is allowed to log. */
  async function run<K extends keyof Scenarios>(
    name: K,
    expected?: RegExp,
  ): Promise<Awaited<ReturnType<Scenarios[K]>>> {
    const outcome = outcomes?.get(name);
    if (!outcome || 'error' in outcome) throw outcome?.error ?? new Error(`there is no scenario ${name}`);
    const isAllowed = (text: string) => expected?.test(text) || (isDevelopment && TEARDOWN_SKIPPED.test(text));
    expect(outcome.complaints.filter((text) => !isAllowed(text))).toEqual([]);
    return outcome.value as Awaited<ReturnType<Scenarios[K]>>;
  }

  test('memory is shared where the page is isolated, and nowhere else', async () => {
    expect(await run('environment')).toEqual([variant.isolated, isSecure, variant.isolated]);
  });

  test('twenty thousand tiny tasks each complete once', async () => {
    expect(await run('tiny')).toEqual({ count: 20_000, sum: 199_990_000 });
  });

  test('undefined, null, 0, the empty string, false and NaN are valid tasks and results', async () => {
    expect(await run('falsyValues')).toEqual(['undefined', 'null', '0', '', 'false', 'NaN']);
  });

  test('ordered results come in the order of their tasks', async () => {
    expect(await run('ordered')).toEqual({ count: 2_000, inOrder: true });
  });

  test('batches are closed by count, weight and time', async () => {
    expect(await run('batches')).toEqual(['0,1,2,3', '4,5,6', '7,8', '9']);
  });

  test('a native Observable receives results, and stops the pool on unsubscribe', async () => {
    expect(await run('platformObservable')).toEqual(variant.browser === 'chromium' ? [0, 1, 2] : undefined);
  });

  test('every child task is solved before the end', async () => {
    expect(await run('childTasks')).toBe(1_023);
  });

  test('with distinct, equal child tasks run once', async () => {
    expect(await run('distinctTasks')).toEqual([9, 8, 7, 6, 5, 4, 3, 2, 1, 0]);
  });

  test('streaming results of one task arrive in order', async () => {
    expect(await run('streamingResults')).toEqual({ count: 500, inOrder: true });
  });

  test('a scheduler runs in a dedicated worker', async () => {
    expect(await run('scheduler')).toBe(12_497_500);
  });

  test('a pool connects two web streams', async () => {
    expect(await run('webStreams')).toEqual({ count: 1_000, sum: 499_500 });
  });

  test('the table of supported values is accurate', async () => {
    const cells = await run('supportedValues', /WebAssembly|Content.Security/);
    expect(supportedValuesColumn('browsers')).toMatchObject(cells);
    // A page has no Buffer, and may lack shared memory, keys and WebAssembly.
    expect(Object.keys(cells).length).toBeGreaterThanOrEqual(9);
  });

  test('a result is captured at the time it is returned', async () => {
    expect(await run('reusesResult')).toBe(0);
  });

  test('with shared memory, nothing waits behind a long task', async () => {
    expect(await run('passesLongTask')).toBe(variant.isolated ? 80 : 0);
  });

  test('a buffer is transferred in both directions', async () => {
    expect(await run('transferred')).toEqual({ left: 0, came: 1 << 20, byte: 7 });
  });

  test('every member joins the quorum, tears down and stops', async () => {
    expect(await run('quorum')).toEqual({
      members: ['scheduler', 'worker', 'worker'],
      allStopped: true,
      worker: ['starting', 'stopping', 'stopped'],
    });
  });

  test('an error from a solver fails its task, with class, code and message', async () => {
    expect(await run('solverThrows')).toEqual({
      done: 200,
      lostWorkers: 0,
      failures: [expect.objectContaining({ name: 'TaskError', cause: odd('no') })],
    });
  });

  test('with outcomes: true, a failure is a value in its place', async () => {
    expect(await run('outcomes')).toEqual([
      ['throw', expect.objectContaining({ name: 'TaskError', cause: odd('no') })],
      ['echo', 0],
      ['echo', 1],
    ]);
  });

  test('with outcomes: true, run$ emits a failure as a value, but errors once the pool is closed', async () => {
    expect(await run('outcomesOfCalls')).toEqual({
      values: [
        ['throw', expect.objectContaining({ name: 'TaskError', cause: odd('no') })],
        ['echo', 0],
      ],
      refusal: expect.objectContaining({ name: 'PoolClosedError' }),
    });
  });

  test('an uncaught error ends the worker and is reported', async () => {
    expect(await run('throwsOutside')).toEqual(onceLost(1, [lost('outside', { cause: odd('outside') })]));
  });

  test('an unhandled rejection ends the worker and is reported', async () => {
    expect(await run('rejectsOutside', FIREFOX_REJECTION)).toEqual(
      onceLost(1, [lost('rejected', { cause: odd('rejected') })]),
    );
  });

  test('a worker that closes itself is replaced', async () => {
    expect(await run('closes')).toEqual(onceLost(1, [lost('exited unexpectedly')]));
  });

  test('a task that always closes its worker fails after maxCrashes', async () => {
    expect(await run('closesThrice')).toEqual(onceLost(3, [lost('exited unexpectedly')]));
  });

  test('results from before a worker closed are not lost', async () => {
    expect(await run('closesAfterWork')).toBe(5);
  });

  test('results that a worker has sent before it closes are delivered, and no task runs twice', async () => {
    const each = Array.from({ length: 60 }, (_, n) => n);
    const result = await run('closesAmongLargeResults', /REARGUARD_WORKER_CRASHED/);
    expect(result).toEqual({ done: each, counts: each.map(() => 1), failures: [] });
  });

  test('a lost worker causes one warning if no task fails, and in development another for its teardown', () => {
    expect(outcomes?.get('closesAmongLargeResults')?.complaints).toEqual([
      ...(isDevelopment ? [expect.stringMatching(TEARDOWN_SKIPPED)] : []),
      expect.stringMatching(/REARGUARD_WORKER_CRASHED.* exited unexpectedly/),
    ]);
  });

  test('a terminated worker begins no task of its batch', async () => {
    const others = [...Array(200).keys()].filter((n) => n !== 150);
    expect(await run('terminatedInBatch')).toEqual({
      done: others,
      // On a busy machine, the results of earlier tasks can still be on their way at the termination. Those run again.
      counts: [...Array(150).fill(expect.toBeOneOf([1, 2])), ...Array(50).fill(1)],
      failures: [expect.objectContaining({ name: 'TaskTimeoutError' })],
    });
  });

  test('a worker that the application terminates is replaced', async () => {
    // Without shared memory, the first crash in a batch cannot be attributed to a task, so one more worker crashes.
    const lostWorkers = variant.isolated ? 1 : expect.toBeOneOf([1, 2]);
    expect(await run('vanishes')).toEqual({ done: 200, lostWorkers, failures: [lost('exited unexpectedly')] });
  });

  const overdue = expect.objectContaining({ name: 'TaskTimeoutError' });

  test('an endless loop ends at its timeout, and its worker is replaced', async () => {
    expect(await run('loops')).toEqual({ error: overdue, next: 'next', lostWorkers: 1 });
  });

  test('a polling loop sees cancellation through shared memory; without it, its worker is replaced', async () => {
    expect(await run('spins')).toEqual({ error: overdue, next: 'next', lostWorkers: variant.isolated ? 0 : 1 });
  });

  test('a result that cannot be cloned fails its task and no other', async () => {
    const { done, lostWorkers, failures } = await run('givesFunction');
    expect({ done, lostWorkers }).toEqual({ done: 200, lostWorkers: 0 });
    expect(failures).toEqual([expect.objectContaining({ name: 'TaskError' })]);
  });

  test('a file that is missing is a SpawnError', async () => {
    expect(await run('missingFile', /Failed to load|MIME/)).toMatchObject({
      name: 'SpawnError',
      cause: { message: expect.stringMatching(/the file is missing.*COEP/) },
    });
  });

  test('a file that throws causes a SpawnError with the reason', async () => {
    expect(await run('throwingFile')).toMatchObject({
      name: 'SpawnError',
      cause: { message: expect.stringContaining('RangeError: not today') },
    });
  });

  test('a file that closes itself is a SpawnError', async () => {
    expect(await run('closingFile')).toMatchObject({ name: 'SpawnError' });
  });

  test('a factory that does not return a Worker causes a descriptive SpawnError', async () => {
    expect(await run('noWorker')).toMatchObject({
      name: 'SpawnError',
      cause: { message: 'the worker factory must return a Worker' },
    });
  });

  test('named solvers can be called', async () => {
    expect(await run('namedSolvers')).toEqual([4, -2]);
  });

  test('unsubscribing stops all workers', async () => {
    expect(await run('unsubscribes')).toBe('left');
  });

  test('a call that is cancelled rejects with the reason, and its worker continues', async () => {
    expect(await run('cancelsCall')).toEqual({
      error: expect.objectContaining({ message: 'changed my mind' }),
      next: 'still here',
    });
  });

  test('terminate() stops an infinite loop', async () => {
    const enough = expect.objectContaining({ message: 'enough' });
    expect(await run('terminates')).toEqual([enough, enough]);
  });
});
