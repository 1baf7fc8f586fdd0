// Defines which folder of src ("room") may import which. `npm run arch` checks this, and a few more rules that need whole files.
// docs/architecture.md says what each folder is for.

/**
 * The folders of src, lowest layer first. A folder may import code from those in `uses`, and only types from those in `knows`.
 * Every folder may import types from contract/. A folder is in a lower layer than all that import it, so there are no cycles.
 */
const ROOMS = {
  contract: { uses: [], knows: ['errors'] },
  errors: { uses: [], knows: [] },
  collections: { uses: [], knows: [] },
  interop: { uses: ['errors'], knows: [] },
  wire: { uses: [], knows: [] },
  runtime: { uses: ['errors', 'interop', 'wire'], knows: [] },
  worker: { uses: ['collections', 'errors', 'interop', 'wire', 'runtime'], knows: [] },
  link: { uses: ['errors', 'interop', 'wire', 'runtime', 'worker'], knows: [] },
  options: { uses: ['errors', 'interop', 'wire', 'runtime'], knows: ['link'] },
  results: { uses: ['errors', 'collections', 'interop', 'runtime'], knows: ['options'] },
  source: { uses: ['errors', 'collections', 'interop', 'wire', 'runtime', 'options'], knows: ['link', 'results'] },
  queue: { uses: ['errors', 'collections'], knows: [] },
  dispatch: { uses: ['errors', 'collections', 'queue', 'wire'], knows: ['link', 'results'] },
  crew: { uses: [], knows: ['link', 'wire'] },
  quorum: { uses: ['collections'], knows: [] },
  pool: {
    uses: ['errors', 'collections', 'interop', 'wire', 'runtime', 'options'],
    knows: ['source', 'results', 'dispatch', 'crew', 'link', 'quorum'],
  },
  compose: {
    uses: ['source', 'queue', 'dispatch', 'results', 'crew', 'link', 'quorum', 'pool', 'options', 'runtime', 'interop'],
    knows: [],
  },
  api: { uses: ['compose', 'pool', 'source', 'options', 'runtime', 'interop', 'errors'], knows: [] },
  testing: { uses: ['collections', 'errors', 'link', 'options', 'runtime', 'worker'], knows: [] },
  terminal: { uses: ['options'], knows: [] },
  report: { uses: ['errors', 'collections', 'runtime'], knows: [] },
  otel: { uses: ['errors', 'options', 'pool', 'runtime'], knows: [] },
  plugin: { uses: ['options', 'runtime'], knows: [] },
  journal: {
    uses: ['errors', 'collections', 'interop', 'wire', 'options', 'pool', 'runtime'],
    knows: ['results'],
  },
  nats: {
    uses: [
      'journal',
      'api',
      'compose',
      'pool',
      'quorum',
      'results',
      'options',
      'runtime',
      'wire',
      'interop',
      'errors',
      'collections',
      'crew',
      'dispatch',
      'link',
      'queue',
    ],
    knows: ['testing'],
  },
  board: { uses: ['errors', 'options', 'report', 'terminal'], knows: ['nats'] },
  command: {
    uses: ['board', 'api', 'options', 'runtime', 'errors', 'terminal', 'report', 'journal', 'nats'],
    knows: [],
  },
};
const ENTRY_POINTS = '^src/(index|worker|testing|terminal|report|otel|plugin|journal|nats)\\.ts$';

const rooms = (names) => `^src/(${names.join('|')})/`;

/** Two rules for each folder: what it may import at all, and from which folders it may import only types. */
const floors = Object.entries(ROOMS).flatMap(([room, { uses, knows }]) => [
  {
    name: `floor-of-${room}`,
    comment: `${room}/ uses ${uses.join(', ') || 'nobody'}${knows.length > 0 ? `, and types of ${knows.join(', ')}` : ''}: see ROOMS.`,
    severity: 'error',
    from: { path: rooms([room]) },
    to: { path: '^src/', pathNot: rooms([room, 'contract', ...uses, ...knows]) },
  },
  {
    name: `types-for-${room}`,
    comment: `${room}/ takes only types from ${['contract', ...knows].join(', ')}: stages meet in compose/.`,
    severity: 'error',
    from: { path: rooms([room]) },
    to: { path: rooms(['contract', ...knows].filter((name) => name !== room)), dependencyTypesNot: ['type-only'] },
  },
]);

/** @type {import('dependency-cruiser').IConfiguration} */
module.exports = {
  forbidden: [
    ...floors,
    {
      name: 'no-cycles',
      comment: 'Files do not go round in circles, not even in their types.',
      severity: 'error',
      from: { path: '^src/' },
      to: { circular: true },
    },
    {
      name: 'link-meets-worker-on-the-wire',
      comment: 'The two ends of a worker in another thread share frames and nothing else, not even types.',
      severity: 'error',
      from: { path: '^src/crew/link/', pathNot: '^src/crew/link/inline/' },
      to: { path: '^src/worker/' },
    },
    {
      name: 'threads-js-behind-one-folder',
      comment: 'threads.js is not maintained: runtime/threads-js uses the bundled part of it, and nobody else does.',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/platform/threads-js/' },
      to: { path: 'node_modules/threads/|^threads(/|$)|^dist/threads-js/' },
    },
    {
      name: 'nats-stands-apart',
      comment: 'Who does not import rearguard/nats loads nothing of it, not even types.',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/addons/nats(/|\\.ts$)|^src/(board|command)/' },
      to: { path: '^src/addons/nats/|node_modules/@nats-io/|^@nats-io/' },
    },
    {
      name: 'entry-points-are-for-users',
      comment: 'Nobody inside imports an entry point.',
      severity: 'error',
      from: { path: '^src/' },
      to: { path: ENTRY_POINTS },
    },
    {
      name: 'src-stands-alone',
      comment: 'src imports no tests, benchmarks, examples, scripts or build results.',
      severity: 'error',
      from: { path: '^src/' },
      to: { path: '^(test|bench|examples|scripts|build|dist)/', pathNot: '^dist/(threads-js|report)/' },
    },
    {
      name: 'node-in-its-room',
      comment:
        'Built-in modules of Node stay in runtime/node, so that browser bundles need none; journal/, nats/, board/, plugin/, report/ and command/ are for Node alone.',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/(runtime/node|journal|nats|board|plugin|report|command)/' },
      to: { dependencyTypes: ['core'] },
    },
    {
      name: 'platform-by-its-alias',
      comment: "Import '#platform' or '#worker-platform': a path would bind Node or the browser for good.",
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/platform/' },
      to: {
        path: '^src/platform/(node|browser)/(node|browser)-(main|worker)\\.ts$',
        dependencyTypesNot: ['aliased', 'type-only'],
      },
    },
    {
      name: 'inline-by-its-alias',
      comment: "Import '#inline': a path would put the runtime of workers into every browser bundle.",
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/(link/inline|testing)/' },
      to: {
        path: '^src/crew/link/inline/',
        dependencyTypesNot: ['aliased', 'type-only'],
      },
    },
    {
      name: 'optional-parts-stay-outside',
      comment:
        'terminal/, report/, otel/ and plugin/ need packages or files that not everybody wants: only their entry points, the board and the command load them.',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/(terminal|report|otel|plugin|board|command)(/|\\.ts$)' },
      to: { path: '^src/(terminal|report|otel|plugin)/' },
    },
    {
      name: 'no-orphans',
      comment: 'A file that imports nothing and that nothing imports.',
      severity: 'error',
      from: { path: '^src/', pathNot: '\\.d\\.ts$|^src/platform/', orphan: true },
      to: {},
    },
    {
      name: 'declared-packages',
      comment: 'src may only use peers, and the packages that were chosen to be in its bundles.',
      severity: 'error',
      from: { path: '^src/' },
      to: {
        dependencyTypes: ['npm-dev', 'npm-no-pkg', 'npm-unknown', 'npm-optional', 'npm-bundled'],
        dependencyTypesNot: ['npm', 'npm-peer'],
        pathNot: 'node_modules/(cli-truncate|dequal|devalue|leven|log-update|picocolors|pretty-ms)/',
      },
    },
    {
      name: 'resolvable',
      comment: 'The import leads nowhere.',
      severity: 'error',
      from: { path: '^src/' },
      to: { couldNotResolve: true },
    },
  ],
  options: {
    tsPreCompilationDeps: 'specify',
    tsConfig: { fileName: 'tsconfig.json' },
    doNotFollow: { path: 'node_modules' },
    combinedDependencies: false,
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['import', 'require', 'node', 'default', 'types'],
      mainFields: ['module', 'main', 'types'],
    },
  },
};
