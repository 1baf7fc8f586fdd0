// Checks the layout of src and writes the table of its folders ("rooms") into docs/architecture.md.
//   npm run arch              checks the rules of architecture-rules.cjs, import cycles and entry points; fails if the table is stale
//   npm run arch -- --write   does the same, and updates the table
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { cruise, format } from 'dependency-cruiser';
import extractDepcruiseOptions from 'dependency-cruiser/config-utl/extract-depcruise-options';
import extractTSConfig from 'dependency-cruiser/config-utl/extract-ts-config';
import ts from 'typescript';

const PAGE = 'docs/architecture.md';
const BEGIN = '<!-- folders: begin, written by `npm run arch -- --write` -->';
const END = '<!-- folders: end -->';
const ENTRY_POINTS = [
  'src/index.ts',
  'src/worker.ts',
  'src/testing.ts',
  'src/terminal.ts',
  'src/report.ts',
  'src/otel.ts',
  'src/plugin.ts',
  'src/journal.ts',
  'src/nats.ts',
  'src/threads.ts',
];
/** Folders that all others may use. The table leaves them out. */
const EVERYWHERE = new Set(['base', 'platform']);

/** A folder with more files cannot be taken in at a glance. */
const MAX_FILES = 20;

const complaints = [];
const options = await extractDepcruiseOptions('./scripts/architecture-rules.cjs');
const tsConfig = extractTSConfig(options.tsConfig.fileName);
/** The import aliases of tsconfig.json. */
const alias = {
  '#platform': resolve('src/platform/node/node-main.ts'),
  '#worker-platform': resolve('src/platform/node/node-worker.ts'),
  '#node-option-rules': resolve('src/pool/options/node-option-rules.ts'),
  '#option-hints': resolve('src/pool/options/option-hints.ts'),
  '#addons': resolve('src/pool/addons/eager-addons.ts'),
  '#inline': resolve('src/crew/link/inline/eager-inline.ts'),
  '#opentelemetry': resolve('src/addons/monitor/otel/installed-api.ts'),
  '#nats-client': resolve('src/addons/nats/client/installed-client.ts'),
  '#nats-jetstream': resolve('src/addons/nats/client/installed-jetstream.ts'),
  '#threads-js': resolve('dist/threads-js'),
  '#report-page': resolve('dist/report/page.js'),
};
const { output: graph } = await cruise(['src'], options, { alias }, { tsConfig });

if (graph.summary.error > 0) {
  const { output } = await format(graph, { outputType: 'err-long' });
  complaints.push(output.trim());
}
const arrows = roomArrows(graph.modules);
checkCircles(arrows);
checkEntryPoints();
checkFolderSizes(graph.modules);
checkTable(table(arrows));

for (const complaint of complaints) console.error(complaint);
const rooms = new Set([...arrows.keys()].flatMap((pair) => pair.split(' ')));
console.log(`${graph.modules.length} files, ${rooms.size} rooms, ${complaints.length} complaints`);
process.exitCode = complaints.length === 0 ? 0 : 1;

/** Reports import cycles: a folder that cannot be placed above all folders it imports from is in a cycle or depends on one. */
function checkCircles(arrows) {
  const below = new Map();
  for (const [pair, isCode] of arrows) {
    const [from, to] = pair.split(' ');
    // The pool loads policies, and they know its types.
    if (!isCode && to === 'pool' && arrows.has(`pool ${from}`)) continue;
    below.set(from, [...(below.get(from) ?? []), to]);
  }
  const placed = new Set();
  for (let found = true; found; ) {
    found = false;
    for (const [room, others] of below) {
      if (!others.every((other) => placed.has(other) || !below.has(other))) continue;
      placed.add(room);
      below.delete(room);
      found = true;
    }
  }
  if (below.size > 0)
    complaints.push(`src: these rooms import each other in a circle: ${[...below.keys()].join(', ')}`);
}

function checkFolderSizes(modules) {
  const folders = modules.filter(({ source }) => source.startsWith('src/')).map(({ source }) => dirname(source));
  for (const folder of new Set(folders)) {
    const count = folders.filter((each) => each === folder).length;
    if (count > MAX_FILES) complaints.push(`${folder}: has ${count} files; give some of them a folder of their own`);
  }
}

function checkEntryPoints() {
  for (const file of ENTRY_POINTS) {
    const text = ts.sys.readFile(file);
    if (text === undefined) {
      complaints.push(`${file}: is missing`);
      continue;
    }
    for (const statement of ts.createSourceFile(file, text, ts.ScriptTarget.ESNext).statements) {
      if (ts.isExportDeclaration(statement) && statement.moduleSpecifier !== undefined) continue;
      complaints.push(
        `${file}: holds more than exports: ${text.slice(statement.pos, statement.end).trim().split('\n')[0]}`,
      );
    }
  }
}

/** Returns the room of the core, or the add-on, that holds a file. */
function roomOf(file) {
  return /^src\/((?:addons\/)?[^/]+)\//.exec(file)?.[1];
}

function isCode(dependency) {
  return !dependency.dependencyTypes.includes('type-only');
}

/** Maps "a b" to whether folder a imports code from folder b, not only types. */
function roomArrows(modules) {
  const arrows = new Map();
  for (const module of modules) {
    if (ENTRY_POINTS.includes(module.source)) continue;
    const from = roomOf(module.source);
    for (const dependency of module.dependencies) {
      const to = roomOf(dependency.resolved);
      if (from === undefined || to === undefined || from === to || EVERYWHERE.has(to)) continue;
      arrows.set(`${from} ${to}`, arrows.get(`${from} ${to}`) || isCode(dependency));
    }
  }
  return arrows;
}

/** Returns a table of which folders import code and which only types. A table, unlike a diagram, looks the same on every site and in every editor. */
function table(arrows) {
  const rows = new Map();
  for (const [pair, code] of [...arrows].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const [from, to] = pair.split(' ');
    const row = rows.get(from) ?? { code: [], types: [] };
    rows.set(from, row);
    (code ? row.code : row.types).push(`\`${to}\``);
  }
  const lines = [...rows].map(
    ([from, { code, types }]) => `| \`${from}\` | ${code.join(', ')} | ${types.join(', ')} |`,
  );
  return ['', '| room | uses code of | uses types of |', '|---|---|---|', ...lines, '', ''].join('\n');
}

function checkTable(drawn) {
  const text = readFileSync(PAGE, 'utf8');
  const begin = text.indexOf(BEGIN);
  const end = text.indexOf(END);
  if (begin < 0 || end < begin) {
    complaints.push(`${PAGE}: lacks the lines ${BEGIN} and ${END}`);
    return;
  }
  const wanted = `${text.slice(0, begin + BEGIN.length)}\n${drawn}${text.slice(end)}`;
  if (text === wanted) return;
  if (process.argv.includes('--write')) writeFileSync(PAGE, wanted);
  else complaints.push(`${PAGE}: the table of the rooms is stale; run \`npm run arch -- --write\``);
}
