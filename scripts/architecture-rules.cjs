// Defines which folder of src ("room") may import which. `npm run arch` checks this, and a few more rules that need whole files.
// docs/architecture.md says what each folder is for.

/**
 * The rooms of the core, lowest first. A room may import code from those in `uses`, and only types from those in `knows`.
 * Every room may use `base`, and `platform` which uses that.
 */
const CORE = {
  worker: { uses: [], knows: [] },
  crew: { uses: ['worker'], knows: [] },
  pipeline: { uses: [], knows: [] },
  results: { uses: [], knows: ['pipeline'] },
  scheduler: { uses: ['crew', 'pipeline'], knows: ['results'] },
  dispatch: { uses: [], knows: ['crew', 'results'] },
  quorum: { uses: [], knows: [] },
  pool: { uses: ['scheduler', 'dispatch', 'crew', 'quorum', 'results', 'worker', 'pipeline'], knows: [] },
};
/** The add-ons, each with the other add-ons that it may import. */
const ADDONS = {
  keys: [],
  windows: [],
  policies: [],
  journal: [],
  nats: ['journal'],
  monitor: [],
  plugin: [],
  testing: [],
  threads: [],
  command: ['journal', 'nats', 'monitor'],
};
/** The add-ons that a pool loads by option, and the table that names them: once for Node, once for pages. */
const POLICIES = ['keys', 'windows', 'policies'].map((name) => `addons/${name}`);
const TABLE = '^src/pool/addons/(eager|lazy)-addons\\.ts$';
const ENTRY_POINTS = '^src/(index|worker|testing|terminal|report|otel|plugin|journal|nats|threads)\\.ts$';

const rooms = (names) => `^src/(${names.join('|')})/`;
const only = (room, allowed, comment) => ({
  name: `imports-of-${room.replace('/', '-')}`,
  comment,
  severity: 'error',
  from: { path: rooms([room]) },
  to: { path: '^src/', pathNot: [rooms([room]), ...allowed] },
});

const floors = [
  only('base', [], 'base/ imports no other room.'),
  only('platform', [rooms(['base'])], 'platform/ imports only base/.'),
  ...Object.entries(CORE).flatMap(([room, { uses, knows }]) => [
    only(
      room,
      [rooms(['base', 'platform', ...uses, ...knows, ...(room === 'pool' ? POLICIES : [])])],
      `See CORE for what ${room}/ may import.`,
    ),
    {
      name: `types-for-${room}`,
      comment: `${room}/ takes only types from these rooms: stages meet in pool/.`,
      severity: 'error',
      from: { path: rooms([room]) },
      to: { path: rooms(['base/contract', ...knows]), dependencyTypesNot: ['type-only'] },
    },
  ]),
  ...Object.entries(ADDONS).map(([addon, others]) =>
    only(
      `addons/${addon}`,
      [rooms(['base', 'platform', ...others.map((other) => `addons/${other}`)]), '^src/pool/extension\\.ts$'],
      'Of the core, an add-on imports only base/, platform/ and pool/extension.ts.',
    ),
  ),
  {
    name: 'one-table-names-addons',
    comment: 'In the core, only the table in pool/addons/ names add-ons.',
    severity: 'error',
    from: { path: '^src/pool/', pathNot: TABLE },
    to: { path: '^src/addons/' },
  },
  {
    name: 'policies-take-only-types',
    comment: 'The pool loads these add-ons, so they cannot load the pool. They act through what the plan gives them.',
    severity: 'error',
    from: { path: rooms(POLICIES) },
    to: { path: '^src/pool/', dependencyTypesNot: ['type-only'] },
  },
  {
    name: 'known-rooms',
    comment: 'A new room or add-on needs a row in CORE or ADDONS.',
    severity: 'error',
    from: {
      path: '^src/.+/',
      pathNot: rooms([
        'base',
        'platform',
        ...Object.keys(CORE),
        ...Object.keys(ADDONS).map((name) => `addons/${name}`),
      ]),
    },
    to: {},
  },
  {
    name: 'extension-is-for-addons',
    comment: 'The core imports its own files.',
    severity: 'error',
    from: { path: '^src/', pathNot: '^src/addons/' },
    to: { path: '^src/pool/extension\\.ts$' },
  },
];

/** @type {import('dependency-cruiser').IConfiguration} */
module.exports = {
  forbidden: [
    ...floors,
    {
      name: 'no-cycles',
      comment:
        'Files do not go round in circles, not even in their types. Only the types of policies lead back to their table.',
      severity: 'error',
      from: { path: '^src/' },
      to: { circular: true, viaOnly: { pathNot: rooms(POLICIES) } },
    },
    {
      name: 'link-meets-worker-on-the-wire',
      comment: 'The two ends of a worker in another thread share frames and nothing else, not even types.',
      severity: 'error',
      from: { path: '^src/crew/', pathNot: '^src/crew/link/inline/' },
      to: { path: '^src/worker/' },
    },
    {
      name: 'threads-js-behind-one-folder',
      comment:
        'threads.js is not maintained: platform/threads-js uses the bundled part of it, rearguard/threads that of the user, and nobody else does.',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/(platform/threads-js/|addons/threads/|threads\\.ts$)' },
      to: { path: 'node_modules/threads/|^threads(/|$)|^dist/threads-js/' },
    },
    {
      name: 'nats-stands-apart',
      comment: 'Who does not import rearguard/nats loads nothing of it, not even types.',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/nats\\.ts$|^src/addons/(nats|command)/' },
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
      comment: 'In the core, built-in modules of Node stay in platform/node, so that browser bundles need none.',
      severity: 'error',
      from: {
        path: '^src/',
        pathNot: '^src/(platform/node|addons/(journal|nats|monitor/report|plugin|command))/',
      },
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
      from: { path: '^src/', pathNot: '^src/(crew/link/inline/|pool/extension)' },
      to: {
        path: '^src/crew/link/inline/',
        dependencyTypesNot: ['aliased', 'type-only'],
      },
    },
    {
      name: 'addons-by-their-alias',
      comment: "Import '#addons': a path would put all policies into every browser bundle.",
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/pool/extension' },
      to: { path: TABLE, dependencyTypesNot: ['aliased', 'type-only'] },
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
        pathNot: 'node_modules/(cli-truncate|dequal|leven|log-update|picocolors|pretty-ms)/',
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
