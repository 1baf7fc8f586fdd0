// Checks the size of the package in a web page: bundles dist for browsers, without rxjs, and compares the files with the limits in package.json ("size-limit").
// It holds the limits of the packed package.
// It also counts the files and the milliseconds of an import in Node, because each one costs a program or a worker some of its start.
//   npm run size                 the tables; fails if a limit is exceeded
//   npm run size -- --by-folder  also where the bytes of each bundle come from
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import process from 'node:process';
import Table from 'cli-table3';
import { build } from 'esbuild';

const OUT = 'build/size';
const ALIGNS = ['left', 'right', 'right', 'left'];
const PLAIN = { head: [], border: [], compact: true };
/** Maps the folder of each bundle to what a program imports from the package. */
const BUNDLES = {
  main: `export * from 'rearguard'`,
  'main-worker-pool': `export { workerPool } from 'rearguard'`,
  'main-open-pool': `export { openPool } from 'rearguard'`,
  worker: `export * from 'rearguard/worker'`,
  'worker-solver': `export { exposeSolver } from 'rearguard/worker'`,
  'worker-scheduler': `export { exposeScheduler } from 'rearguard/worker'`,
};

/** Only the sources tell which folder some code is from. */
const FROM_SOURCES = {
  alias: { rearguard: './src/index.ts', 'rearguard/worker': './src/worker.ts' },
  tsconfig: 'scripts/bundling/tsconfig.browser.json',
};

/** The most files that Node may load for an import, those of RxJS included. */
const MAX_FILES = { rearguard: 43, 'rearguard/worker': 2 };

/** The most processor time that an import may take, in times of `import 'rxjs'` on the same machine. */
const MAX_TIME = { rearguard: 1.1, 'rearguard/worker': 0.35 };

/** The most that the package may have, under the names that `npm pack` uses. */
const MAX_PACKED = {
  unpackedSize: { name: 'bytes, installed', limit: 2_600_000 },
  entryCount: { name: 'files', limit: 250 },
  size: { name: 'bytes of the tarball', limit: 1_000_000 },
};

rmSync(OUT, { recursive: true, force: true });
await Promise.all(Object.entries(BUNDLES).map(([name, contents]) => bundle(name, contents)));
const limits = limited();
print(limits);
if (process.argv.includes('--by-folder')) {
  for (const [name, contents] of Object.entries(BUNDLES)) printFolders(await bundle(name, contents, FROM_SOURCES));
}
const counts = Object.entries(MAX_FILES).map(([name, limit]) => ({ name, limit, files: filesOf(name) }));
printCounts(counts);
const times = importTimes();
printTimes(times);
const packed = packedSizes();
printPacked(packed);
const isGood =
  [...limits, ...times, ...packed].every(({ passed }) => passed) && counts.every(({ files, limit }) => files <= limit);
process.exitCode = isGood ? 0 : 1;

/** Writes the code that must load at the start into `initial`, and the code that may load later into `lazy`. */
async function bundle(name, contents, options) {
  const { outputFiles, metafile } = await build({
    stdin: { contents, resolveDir: '.', sourcefile: `${name}.js` },
    bundle: true,
    splitting: true,
    minify: true,
    format: 'esm',
    platform: 'browser',
    target: 'es2022',
    external: ['rxjs'],
    outdir: join(OUT, name),
    metafile: true,
    write: false,
    ...options,
  });
  const outputs = Object.entries(metafile.outputs);
  const initial = new Set(outputs.filter(([, { entryPoint }]) => entryPoint === `${name}.js`).map(([path]) => path));
  for (const path of initial) {
    for (const { kind, path: next, external } of metafile.outputs[path].imports) {
      if (kind === 'import-statement' && !external) initial.add(next);
    }
  }
  for (const [path] of outputs) {
    const file = outputFiles.find((each) => each.path.endsWith(basename(path)));
    const folder = join(OUT, name, initial.has(path) ? 'initial' : 'lazy');
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, basename(path)), file.contents);
  }
  return { name, outputs: outputs.filter(([path]) => initial.has(path)).map(([, output]) => output) };
}

/** Counts the files that an import loads. */
function filesOf(name) {
  const list = join(OUT, 'files.txt');
  writeFileSync(list, '');
  const hook = `import { appendFileSync } from 'node:fs';
    export async function load(url, context, next) {
      if (url.startsWith('file:') && !url.includes('[eval')) appendFileSync(${JSON.stringify(list)}, url + '\\n');
      return next(url, context);
    }`;
  const program = `import { createRequire, register } from 'node:module';
    register('data:text/javascript,' + ${JSON.stringify(encodeURIComponent(hook))});
    await import('${name}');
    process.stdout.write(Object.keys(createRequire(import.meta.url).cache).join('\\n'));`;
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], { encoding: 'utf8' });
  const urls = readFileSync(list, 'utf8').split('\n').filter(Boolean);
  // A file in CommonJS that a module imports is in both lists.
  return new Set([...urls.map((url) => new URL(url).pathname), ...stdout.split('\n').filter(Boolean)]).size;
}

/** Takes the least processor time of a few rounds, which hardly depends on what else the machine does. */
function importTimes() {
  const least = {};
  for (let round = 0; round < 5; round++) {
    for (const name of ['rxjs', ...Object.keys(MAX_TIME)]) {
      const program = `const before = process.cpuUsage();
        await import('${name}');
        const { user, system } = process.cpuUsage(before);
        process.stdout.write(String((user + system) / 1000));`;
      const ms = Number(execFileSync(process.execPath, ['--input-type=module', '--eval', program]));
      least[name] = Math.min(ms, least[name] ?? ms);
    }
  }
  return Object.entries(MAX_TIME).map(([name, factor]) => {
    const limit = factor * least.rxjs;
    return { name, ms: least[name], limit, passed: least[name] <= limit };
  });
}

function packedSizes() {
  const pack = ['pack', '--dry-run', '--ignore-scripts', '--json'];
  const [report] = JSON.parse(execFileSync('npm', pack, { shell: process.platform === 'win32' }));
  return Object.entries(MAX_PACKED).map(([key, row]) => ({
    ...row,
    has: report[key],
    passed: report[key] <= row.limit,
  }));
}

function printPacked(rows) {
  const table = new Table({ head: ['the package', 'has', 'limit', ''], colAligns: ALIGNS, style: PLAIN });
  for (const { name, has, limit, passed } of rows)
    table.push([name, has.toLocaleString('en'), limit.toLocaleString('en'), passed ? 'good' : 'TOO LARGE']);
  console.log(String(table));
}

function printTimes(times) {
  const table = new Table({ head: ['processor time of', 'ms', 'limit', ''], colAligns: ALIGNS, style: PLAIN });
  for (const { name, ms, limit, passed } of times)
    table.push([`import '${name}'`, ms.toFixed(0), limit.toFixed(0), passed ? 'good' : 'TOO SLOW']);
  console.log(String(table));
}

function printCounts(counts) {
  const table = new Table({
    head: ['files that Node loads for', 'files', 'limit', ''],
    colAligns: ALIGNS,
    style: PLAIN,
  });
  for (const { name, files, limit } of counts)
    table.push([`import '${name}'`, files, limit, files <= limit ? 'good' : 'TOO MANY']);
  console.log(String(table));
}

function limited() {
  const { stdout, stderr } = spawnSync('npx', ['--no-install', 'size-limit', '--json'], {
    encoding: 'utf8',
    shell: process.platform === 'win32',
  });
  try {
    return JSON.parse(stdout);
  } catch {
    throw new Error(`size-limit said: ${stdout}${stderr}`);
  }
}

function print(rows) {
  const table = new Table({
    head: ['for browsers, minified and gzipped', 'size', 'limit', ''],
    colAligns: ALIGNS,
    style: PLAIN,
  });
  for (const { name, size, sizeLimit, passed } of rows) {
    table.push([name, kilobytes(size), kilobytes(sizeLimit), passed ? 'good' : 'TOO LARGE']);
  }
  console.log(String(table));
}

function printFolders({ name, outputs }) {
  const folders = new Map();
  for (const { inputs } of outputs) {
    for (const [path, { bytesInOutput }] of Object.entries(inputs)) {
      const folder = /^(src|dist)\//.test(path)
        ? path.split('/')[1]
        : (/node_modules\/([^/]+)/.exec(path)?.[1] ?? path);
      folders.set(folder, (folders.get(folder) ?? 0) + bytesInOutput);
    }
  }
  const all = [...folders.values()].reduce((sum, bytes) => sum + bytes, 0);
  const table = new Table({ head: [`${name}: minified`, 'bytes', 'share'], colAligns: ALIGNS, style: PLAIN });
  for (const [folder, bytes] of [...folders].sort(([, a], [, b]) => b - a)) {
    if (bytes > 0) table.push([folder, bytes.toLocaleString('en'), `${((bytes / all) * 100).toFixed(1)} %`]);
  }
  table.push(['all', all.toLocaleString('en'), '']);
  console.log(String(table));
}

function kilobytes(bytes) {
  return `${(bytes / 1000).toFixed(2)} kB`;
}
