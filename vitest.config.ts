import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { whyLeftOut as whyAddonsLeftOut } from './scripts/addons.mjs';
import { BROWSER_NAMES, findBrowser } from './scripts/browsers.mjs';
import { whyLeftOut as whyConsumersLeftOut } from './scripts/consumers.mjs';
import {
  areInstalled,
  MAIN_APPS,
  SERVER_APPS,
  WITHOUT_MAIN_APPS,
  WITHOUT_SERVER_APPS,
} from './scripts/framework-apps.mjs';
import { CACHED_NEWEST, findNatsServer, LEFT_OUT } from './scripts/nats-server.mjs';
import { areRequired, whyLeftOut } from './scripts/runtimes.mjs';
import { withoutPrograms } from './scripts/system-programs.mjs';
import { ProjectSequencer } from './scripts/test-sequencer.mjs';

const at = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

/** Tests import the sources. The worker threads that they start run without Vite, so there the same names resolve to `dist`. */
export const alias = [
  { find: /^rearguard$/, replacement: at('src/index.ts') },
  { find: /^rearguard\/worker$/, replacement: at('src/worker.ts') },
  { find: /^rearguard\/testing$/, replacement: at('src/testing.ts') },
  { find: /^rearguard\/terminal$/, replacement: at('src/terminal.ts') },
  { find: /^rearguard\/report$/, replacement: at('src/report.ts') },
  { find: /^rearguard\/otel$/, replacement: at('src/otel.ts') },
  { find: /^rearguard\/plugin$/, replacement: at('src/plugin.ts') },
  { find: /^rearguard\/journal$/, replacement: at('src/journal.ts') },
  { find: /^rearguard\/nats$/, replacement: at('src/nats.ts') },
  { find: /^#platform$/, replacement: at('src/runtime/node/node-main.ts') },
  { find: /^#registered-errors$/, replacement: at('src/wire/registered-errors.ts') },
  { find: /^#node-option-rules$/, replacement: at('src/options/node-option-rules.ts') },
  { find: /^#inline$/, replacement: at('src/link/inline/eager-inline.ts') },
  { find: /^#opentelemetry$/, replacement: at('src/otel/installed-api.ts') },
  { find: /^#nats-client$/, replacement: at('src/nats/client/installed-client.ts') },
  { find: /^#worker-platform$/, replacement: at('src/runtime/node/node-worker.ts') },
  // The build makes these files.
  { find: /^#report-page$/, replacement: at('dist/report/page.cjs') },
  { find: /^#threads-js\/(.+)$/, replacement: at('dist/threads-js/$1.js') },
];

/** Factor for the number of runs of each property test: see `test/support/property-runs.ts`. */
const PROPERTY_RUNS = Number(process.env.PROPERTY_RUNS ?? 1);

/**
 * CI runs two lanes at the same time, and sets `TEST_LANE` for each. The explorer and the consumers only compute, so they
 * run at a low priority and use the processors while the foreground waits. Without `TEST_LANE`, all tests run.
 */
const LANE = process.env.TEST_LANE;
const isInLane = (name: string): boolean =>
  !LANE || name === 'model' || (name === 'consumers') === (LANE === 'background');
/** A test of the background gets little of a processor while the foreground is busy. */
const SLOWDOWN = LANE === 'background' ? 5 : 1;

/** A project for one folder of `test`. Groups run one after the other, so that tests with real threads do not compete for the processor. */
const project = (name: string, timeoutMs: number, groupOrder: number) => ({
  extends: true as const,
  test: {
    name,
    include: [`test/${name}/**/*.test.ts`],
    testTimeout: timeoutMs * SLOWDOWN,
    hookTimeout: timeoutMs * SLOWDOWN,
    sequence: { groupOrder },
    // By default Vitest leaves one processor free, which is half of a small machine. The later groups fill it by themselves.
    // The tests of group 2 mostly wait for time limits. All projects of a group must have the same number.
    ...(groupOrder <= 3 && { maxWorkers: Math.max(groupOrder === 2 ? 3 : 2, availableParallelism() - 1) }),
  },
});

/** The property tests stay in the foreground: they stop after a time, so at a low priority they would try fewer cases. */
function model() {
  const { test, ...rest } = project('model', 120_000 * PROPERTY_RUNS, 0);
  const explorer = ['test/model/explorer*.test.ts'];
  // The explorer throws most of its copies away at once.
  const execArgv = ['--max-semi-space-size=64'];
  if (!LANE) return { ...rest, test };
  return {
    ...rest,
    test: { ...test, ...(LANE === 'background' ? { include: explorer, execArgv } : { exclude: explorer }) },
  };
}

/** Tests of these folders replace modules, or watch for errors that nobody handles. */
const NEED_OWN_PROCESS = ['link', 'runtime', 'source'].map((folder) => `test/unit/${folder}/**`);

/** Most unit tests share their processes: to start one for each file would take longer than the tests. */
function unit() {
  const { test, ...rest } = project('unit', 15_000 * PROPERTY_RUNS, 0);
  return [
    { ...rest, test: { ...test, exclude: NEED_OWN_PROCESS, isolate: false } },
    { ...rest, test: { ...test, name: 'unit-isolated', include: NEED_OWN_PROCESS.map((path) => `${path}/*.test.ts`) } },
  ];
}

/** The pages of the documentation site are tested in Chromium only: they use nothing that differs between browsers. */
const ONLY_CHROMIUM = [
  'test/compat/browser/site.test.ts',
  'test/compat/browser/comlink.test.ts',
  'test/compat/browser/report.test.ts',
  'test/compat/browser/board.test.ts',
];

/** The tests in the browsers that are installed. `npm test` says at its end which are missing. In CI, their tests fail. */
function browserProjects() {
  if (!process.env.CI && BROWSER_NAMES.every((name) => findBrowser(name) === undefined)) return [];
  const exclude = process.env.CI || findBrowser('chromium') ? [] : ONLY_CHROMIUM;
  const { test, ...rest } = project('browser', 180_000, 4);
  // Run one file at a time, because each starts its own browser and builds a page.
  return [{ ...rest, test: { ...test, exclude, maxWorkers: 1, expect: { poll: { timeout: 60_000 } } } }];
}

/**
 * The tests with many machines, which need a nats-server. Without one they are skipped with a message, but in CI they fail.
 * If `NATS_URL` is set, the tests that kill the server are skipped. Otherwise they also run on the newest server, as `nats-newest`.
 */
function manyMachines() {
  const { url, bin } = findNatsServer();
  if (!url && !bin && !process.env.CI) {
    // Vitest loads this file more than once, so print the message only the first time.
    if (!process.env.NATS_LEFT_OUT) console.log(LEFT_OUT);
    process.env.NATS_LEFT_OUT = 'said';
    return [];
  }
  const { test, ...rest } = project('nats', 60_000, 2);
  if (url) return [{ ...rest, test: { ...test, exclude: ['test/nats/faults/**', 'test/nats/support.test.ts'] } }];
  if (!existsSync(CACHED_NEWEST)) return [{ ...rest, test }];
  const include =
    process.env.NATS_NEWEST === 'all' ? ['test/{nats,contract}/**/*.test.ts'] : ['test/nats/faults/**/*.test.ts'];
  const newest = { ...test, name: 'nats-newest', include, env: { NATS_SERVER_BIN: CACHED_NEWEST } };
  return [
    { ...rest, test },
    { ...rest, test: newest },
  ];
}

/**
 * The apps of test/compat/frameworks, whose packages are too large to be among those of this repository.
 * If they are not installed, their tests are skipped with a message. In CI, those of the main apps fail.
 */
function frameworks() {
  const withMain = Boolean(process.env.CI) || areInstalled(MAIN_APPS);
  const withServers = areInstalled(SERVER_APPS);
  if (!process.env.FRAMEWORKS_LEFT_OUT) {
    if (!withMain) console.log(WITHOUT_MAIN_APPS);
    if (!withServers) console.log(WITHOUT_SERVER_APPS);
  }
  process.env.FRAMEWORKS_LEFT_OUT = 'said';
  if (!withMain && !withServers) return [];
  const { test, ...rest } = project('frameworks', 180_000, 3);
  const servers = SERVER_APPS.map((app) => `test/compat/frameworks/${app}.test.ts`);
  const exclude = findBrowser('chromium') === undefined ? ['test/compat/frameworks/angular.test.ts'] : [];
  if (!withServers) exclude.push(...servers);
  const include = withMain ? test.include : servers;
  return [{ ...rest, test: { ...test, include, exclude, expect: { poll: { timeout: 60_000 } } } }];
}

/** The tests of worker processes, and those tests of worker threads that must hold for processes as well. */
function processes() {
  const { test, ...rest } = project('processes', 30_000, 1);
  const shared = ALSO_FOR_PROCESSES.map((name) => `test/faults/${name}.test.ts`);
  return { ...rest, test: { ...test, include: [...test.include, ...shared], env: { WORKER_ISOLATION: 'process' } } };
}

const ALSO_FOR_PROCESSES = [
  'exit',
  'uncaught',
  'timeout',
  'cancel',
  'uncloneable',
  'child-tasks',
  'routing',
  'broadcast',
  'unsubscribe',
];

/**
 * The tests of the packed package in other versions of Node, in Bun and in Deno, which take 1 GB.
 * If they are not installed, the tests are skipped with a message, but in CI they fail.
 */
function runtimes() {
  const leftOut = whyLeftOut();
  if (!leftOut || areRequired) return [project('runtimes', 300_000, 5)];
  if (!process.env.RUNTIMES_LEFT_OUT) console.log(leftOut);
  process.env.RUNTIMES_LEFT_OUT = 'said';
  return [];
}

/**
 * The tests of the packed package with other versions of TypeScript, with bundlers and with package managers, which take 500 MB.
 * If they are not installed, the tests are skipped with a message, but in CI they fail.
 */
function consumers() {
  const leftOut = whyConsumersLeftOut();
  if (!leftOut || areRequired) {
    const { test, ...rest } = project('consumers', 300_000, 0);
    // These also run in other versions of Node. `runtimes` says if they are missing.
    const exclude = !whyLeftOut() || areRequired ? [] : ['test/compat/consumers/packagers.test.ts'];
    return [{ ...rest, test: { ...test, exclude } }];
  }
  if (!process.env.CONSUMERS_LEFT_OUT) console.log(leftOut);
  process.env.CONSUMERS_LEFT_OUT = 'said';
  return [];
}

/** The tests with native add-ons. If these are not installed, the tests are skipped with a message, but in CI they fail. */
function addons() {
  const leftOut = whyAddonsLeftOut();
  if (!leftOut || process.env.CI) return [project('addons', 120_000, 3)];
  if (!process.env.ADDONS_LEFT_OUT) console.log(leftOut);
  process.env.ADDONS_LEFT_OUT = 'said';
  return [];
}

/** The tests of the examples. Those that need a program that is not installed are skipped with a message, but in CI they fail. */
function examples() {
  const { test, ...rest } = project('examples', 120_000, 1);
  const leftOut = process.env.CI ? undefined : withoutPrograms();
  if (!leftOut) return { ...rest, test };
  if (!process.env.PROGRAMS_LEFT_OUT) console.log(leftOut.message);
  process.env.PROGRAMS_LEFT_OUT = 'said';
  return { ...rest, test: { ...test, exclude: leftOut.tests } };
}

export default defineConfig({
  resolve: { alias },
  test: {
    sequence: { shuffle: true, sequencer: ProjectSequencer },
    silent: 'passed-only',
    teardownTimeout: 10_000,
    // In each group, the projects with the longest files come first.
    projects: [
      model(),
      ...consumers(),
      project('docs', 120_000, 0),
      ...unit(),
      project('types', 60_000, 0),
      project('chaos', 60_000, 1),
      examples(),
      project('integration', 20_000, 1),
      project('faults', 30_000, 1),
      processes(),
      ...manyMachines(),
      project('contract', 30_000, 2),
      ...addons(),
      project('package', 480_000, 3),
      ...frameworks(),
      ...browserProjects(),
      ...runtimes(),
    ].filter(({ test }) => isInLane(test.name)),
    coverage: {
      provider: 'v8',
      include: ['src/**/*.ts'],
      exclude: [
        'src/contract/**',
        'src/**/*.d.ts',
        'src/{index,worker,testing,terminal,report,otel,plugin,journal,nats}.ts',
      ],
      reporter: ['text', 'html'],
      reportsDirectory: 'coverage',
    },
  },
});
