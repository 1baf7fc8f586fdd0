// Import rules for src, checked by `npm run arch`. docs/architecture.md explains them.

/** The folders that each core folder may import code or only types from, in addition to `base` and `platform`. */
const CORE = {
  platform: {},
  worker: {},
  pipeline: {},
  quorum: {},
  workers: { code: ['worker'] },
  results: { types: ['pipeline'] },
  scheduler: { code: ['workers', 'pipeline'], types: ['results'] },
  dispatch: { types: ['workers', 'results'] },
  pool: { code: ['scheduler', 'dispatch', 'workers', 'quorum', 'results', 'worker', 'pipeline'] },
};
const EXTENSION = '^src/pool/(extension|internals)\\.ts$';

const folders = (...names) => `^src/(${names.join('|')})/`;
const outside = (...paths) => ({ path: '^src/', pathNot: paths });
const forbid = (name, from, to) => ({ name, severity: 'error', from, to });
const SRC = { path: '^src/' };

/** @type {import('dependency-cruiser').IConfiguration} */
module.exports = {
  forbidden: [
    forbid('no-cycles', SRC, { circular: true }),
    forbid('no-unresolved-imports', SRC, { couldNotResolve: true }),
    forbid('no-entry-point-imports', SRC, { path: '^src/[^/]+$' }),
    forbid('no-development-files', SRC, {
      path: '^(test|bench|examples|scripts|build|dist)/',
      pathNot: '^dist/report/',
    }),
    // The package.json of this folder only sets the module type, and lists no dependencies.
    forbid('no-dev-dependencies', outside(folders('platform/node/require-threads')), {
      path: 'node_modules/',
      dependencyTypesNot: ['npm', 'npm-peer'],
    }),

    forbid('unlisted-folder', { path: '^src/.+/', pathNot: folders('base', 'addons', ...Object.keys(CORE)) }, {}),
    forbid('base-imports', { path: folders('base') }, outside(folders('base'))),
    ...Object.entries(CORE).flatMap(([name, { code = [], types = [] }]) => [
      forbid(`${name}-imports`, { path: folders(name) }, outside(folders('base', 'platform', name, ...code, ...types))),
      forbid(
        `${name}-type-imports`,
        { path: folders(name) },
        { path: folders('base/types', ...types), dependencyTypesNot: ['type-only'] },
      ),
    ]),
    forbid('worker-code-only-inline', { path: folders('workers'), pathNot: '/inline/' }, { path: folders('worker') }),

    forbid(
      'addons-use-extension',
      { path: folders('addons') },
      outside(folders('base', 'platform', 'addons'), EXTENSION),
    ),
    forbid('extension-only-for-addons', outside(folders('addons')), { path: EXTENSION }),
    forbid('internals-are-private', outside(folders('addons/(cli|testing|threads)')), {
      path: '^src/pool/internals\\.ts$',
    }),
    forbid(
      'independent-addons',
      { path: '^src/addons/([^/]+)/', pathNot: folders('addons/cli') },
      { path: folders('addons'), pathNot: '^src/addons/$1/' },
    ),
    forbid('nats-is-optional', outside('^src/nats\\.ts$', folders('addons/(nats|cli)')), {
      path: [folders('addons/nats'), '@nats-io/'],
    }),
    forbid(
      'threads-js-is-wrapped',
      outside('^src/threads\\.ts$', folders('platform/(browser|node/require-threads)', 'addons/threads')),
      {
        path: 'node_modules/threads/',
      },
    ),

    // These keep Node out of browser bundles.
    forbid('no-node-builtins', outside(folders('platform/node', 'addons/(journal|nats|monitor/report|plugin|cli)')), {
      dependencyTypes: ['core'],
    }),
    forbid('use-platform-alias', outside(folders('platform')), {
      path: '^src/platform/[^/]+/(node|browser)-(main|worker)\\.ts$',
      dependencyTypesNot: ['aliased', 'type-only'],
    }),
  ],
  options: {
    tsPreCompilationDeps: 'specify',
    tsConfig: { fileName: 'tsconfig.json' },
    doNotFollow: { path: 'node_modules' },
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['import', 'require', 'node', 'default', 'types'],
      mainFields: ['module', 'main', 'types'],
    },
  },
};
