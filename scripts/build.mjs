// The build: `npm run build`. Each object below is a configuration of Rolldown. docs/internals/decisions.md has the reasons: 20 and 35.
import { readFileSync, rmSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { build } from 'rolldown';
import { dts } from 'rolldown-plugin-dts';
import { commonJs } from './bundling/commonjs.mjs';
import { includeExamples, typesForImport } from './bundling/declarations.mjs';
import { licences } from './bundling/licences.mjs';
import { asciiOnly, builtinsWithoutImport, partsOfRxjs } from './bundling/quick-start.mjs';
import { pageAsText } from './bundling/report-page.mjs';

const { exports, peerDependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
const PEERS = [...Object.keys(peerDependencies), 'threads/observable'];
const ENTRIES = Object.values(exports).flatMap((entry) => (entry.default ? basename(entry.default, '.js') : []));
const sources = (names) => Object.fromEntries(names.map((name) => [name, `src/${name}.ts`]));

/** Names and lines stay as they are. Comments go, but for those that bundlers read. */
const READABLE = {
  comments: { legal: false, jsdoc: false, annotation: true },
  minifyInternalExports: false,
};
const COMMON = {
  transform: { target: 'es2022' },
  experimental: { attachDebugInfo: 'none' },
  checks: { pluginTimings: false },
  onLog: (level, log, handle) => handle(level === 'warn' ? 'error' : level, log),
};
/** `imports` in package.json leads bundlers to the optional packages, and Node to files that say what to install. */
const NODE = { ...COMMON, platform: 'node', external: [...PEERS, '#opentelemetry', /^#nats-/] };
/** Chunks are as deep in the package as their sources, so `../../../package.json` is right in both. */
const NODE_OUTPUT = { ...READABLE, dir: 'dist/node', chunkFileNames: 'chunks/[name].js' };

/**
 * Tools that copy only the needed files, such as Nitro, do not look into worker files. This makes them copy what those import.
 * They follow a constant. Parcel does not, which is good: it would make a bundle of that file, and break the workers.
 */
const NAME_THE_WORKER = `const importedByWorkers = "../worker.js";
if (import.meta.url?.startsWith("file:")) new URL(/* webpackIgnore: true */ importedByWorkers, import.meta.url);`;

/** No chunk has side effects, so a user's bundler would warn of an import without names. */
const NO_BARE_IMPORTS = {
  name: 'no-bare-imports',
  generateBundle(_, bundle) {
    for (const chunk of Object.values(bundle)) chunk.code &&= chunk.code.replace(/^import "\.[^"]+";\n/gm, '');
  },
};

const DISPOSABLE = '/// <reference lib="esnext.disposable" />';

/** These go into the bundles below. They are not published, but tests that import the sources need them. */
const PARTS = [
  // The part of threads.js that is used, without what users would notice.
  ...['spawn', 'expose'].map((name) => ({
    ...COMMON,
    input: `scripts/threads-js/${name}.mjs`,
    resolve: {
      alias: {
        './implementation': resolve('scripts/threads-js/port-to-parent.mjs'),
        debug: resolve('scripts/threads-js/no-debug-output.mjs'),
        'is-observable': resolve('scripts/threads-js/no-observables.mjs'),
      },
    },
    transform: {
      // Removes every use of these globals: reading the environment, and listening for uncaught errors.
      define: { process: 'undefined', self: 'undefined' },
      inject: {
        setTimeout: [resolve('scripts/threads-js/no-timers.mjs'), 'setTimeout'],
        clearTimeout: [resolve('scripts/threads-js/no-timers.mjs'), 'clearTimeout'],
      },
    },
    plugins: [licences()],
    output: { ...READABLE, dir: 'dist/threads-js' },
  })),

  // The page of rearguard/report, in one piece: it needs no network.
  {
    ...COMMON,
    input: 'src/addons/monitor/report/page/page.mjs',
    plugins: [pageAsText('src/addons/monitor/report/page/page.css')],
    output: { dir: 'dist/report', format: 'iife', minify: true, comments: false },
  },
];

const PACKAGE = [
  // Node, Bun, Deno, and tools that bundle for them. It is one build, so what one entry point makes is known to the others.
  {
    ...NODE,
    input: {
      ...sources(ENTRIES.filter((name) => name !== 'worker')),
      'command/rearguard': 'src/addons/command/rearguard.ts',
      'peers/opentelemetry': 'src/addons/monitor/otel/installed-api.ts',
      'peers/nats-client': 'src/addons/nats/client/installed-client.ts',
      'peers/nats-jetstream': 'src/addons/nats/client/installed-jetstream.ts',
    },
    resolve: { alias: { 'cli-cursor': resolve('scripts/bundling/no-cursor.mjs') } },
    plugins: [licences(), builtinsWithoutImport(), asciiOnly(), partsOfRxjs([licences()]), commonJs()],
    output: {
      ...NODE_OUTPUT,
      postFooter: ({ name }) => (name === 'pool' ? NAME_THE_WORKER : ''),
      // A program starts faster with a few files. The first group is what a command needs to print its help.
      codeSplitting: {
        groups: [
          { name: 'base', test: /[\\/](error-classes|closest-name)\.ts$/ },
          { name: 'pool', test: /src[\\/]index\.ts$/ },
          // It must run before threads.js is loaded.
          { name: 'earlier-listeners', test: /earlier-listeners\.ts$/ },
          { name: 'report-page', test: /dist[\\/]report[\\/]page\.js$/ },
        ],
      },
    },
  },

  // Workers share no state with the pool, and start fastest from one file. A worker process loads a second one.
  // These two share no chunk either: Parcel would run it too early.
  ...[sources(['worker']), { 'process/pool-pipe': 'src/platform/node/process/pool-pipe.ts' }].map((input) => ({
    ...NODE,
    input,
    external: ['./process/pool-pipe.js'],
    makeAbsoluteExternalsRelative: false,
    plugins: [licences(), builtinsWithoutImport(), asciiOnly(), commonJs()],
    output: NODE_OUTPUT,
  })),

  // The entry of workers that do not call `exposeSolver`. It finds worker.js beside itself.
  {
    ...NODE,
    input: { loader: 'src/platform/node/loader/loader.ts' },
    plugins: [licences(), builtinsWithoutImport(), asciiOnly()],
    output: NODE_OUTPUT,
  },

  // Pages and their workers.
  {
    ...COMMON,
    input: sources(['index', 'worker', 'testing', 'otel', 'threads']),
    platform: 'neutral',
    tsconfig: 'scripts/bundling/tsconfig.browser.json',
    external: [...PEERS, '#opentelemetry'],
    plugins: [licences(), NO_BARE_IMPORTS],
    output: {
      ...READABLE,
      // Shorter expressions. Names and lines stay.
      minify: {
        mangle: false,
        compress: { target: 'es2022', keepNames: { function: true, class: true } },
        codegen: { removeWhitespace: false },
      },
      dir: 'dist/browser',
      chunkFileNames: 'chunks/[name].js',
      paths: { '#opentelemetry': '@opentelemetry/api' },
    },
  },

  // Declarations. They are CommonJS, because ES modules may import these, but not the other way round.
  {
    ...COMMON,
    input: sources(ENTRIES),
    external: [...PEERS, /^node:/],
    plugins: [includeExamples(), dts({ emitDtsOnly: true, sourcemap: false }), typesForImport()],
    output: {
      dir: 'dist/types',
      entryFileNames: '[name].cjs',
      chunkFileNames: 'chunks/[name].cjs',
      // The plugin drops this line of the source. Without it, a user needs a setting.
      postBanner: ({ moduleIds }) =>
        moduleIds.some((id) => /(api[\\/]pool|show-progress)\.d\.ts$/.test(id)) ? DISPOSABLE : '',
    },
  },
];

rmSync('dist', { recursive: true, force: true });
for (const configurations of [PARTS, PACKAGE]) await Promise.all(configurations.map((each) => build(each)));
