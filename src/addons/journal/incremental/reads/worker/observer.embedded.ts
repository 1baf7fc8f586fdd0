// The preload of the workers of an incremental run. It sees their modules and their calls of `node:fs`, but not what
// native code or a subprocess does.
//
// `--permission-audit` would see more with less code, but under it `fsync` and `fchmod` throw.

import { AsyncLocalStorage } from 'node:async_hooks';
import fs from 'node:fs';
import { createRequire, findPackageJSON, registerHooks, syncBuiltinESMExports } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { isGeneratorObject } from 'node:util/types';
import { toFlags } from '../../../../../base/platform/node/flags.js';
import { currentLoader, type WorkerPreload } from '../../../../../base/platform/node/load-request.js';
import { tryOr } from '../../../../../utils/try-or.js';
import { fingerprintOf, statusOf, UNKNOWN } from '../fingerprint.js';
import type { ObserverOptions } from '../report-log.js';
import { FileReporter } from './file-reporter.js';

/** The journal puts this before the code. */
declare const OPTIONS: ObserverOptions;

const { O_APPEND, O_EXCL, O_RDWR, O_TRUNC, O_WRONLY } = fs.constants;
/** What `require` tries for a relative path that leads to no file. */
const GUESSED_ENDINGS = ['.js', '.json', '.ts', '/index.js'];

const OBSERVERS = Symbol.for('rearguard.observers');
/** A worker has an observer for each incremental job of its pool. The calls of none of them may count. */
const observers: { isReporting: boolean } = Reflect.get(globalThis, OBSERVERS) ?? { isReporting: false };
Reflect.defineProperty(globalThis, OBSERVERS, { value: observers });

function unobserved<V>(work: () => V): V {
  const { isReporting } = observers;
  observers.isReporting = true;
  try {
    return work();
  } finally {
    observers.isReporting = isReporting;
  }
}

const reporter = unobserved(() => new FileReporter(OPTIONS));

function quietly(report: () => void): void {
  if (!observers.isReporting && reporter.isActive) unobserved(report);
}

/** Anything else is a descriptor, whose file was reported when it was opened, or a mistake that Node will report. */
const pathOf = (given: unknown): string | undefined =>
  typeof given === 'string' || given instanceof Uint8Array
    ? Buffer.from(given).toString()
    : tryOr(() => fileURLToPath(given as URL));

/** Sends the calls of the functions with these names, in all their forms, to `apply`. */
function wrap(names: string, apply: (original: () => unknown, self: unknown, args: unknown[]) => unknown): void {
  for (const owner of [fs, fs.promises]) {
    for (const name of names.split(' ').flatMap((each) => [each, `${each}Sync`])) {
      // Unlike a new function, a proxy keeps the properties of the original, such as `util.promisify.custom`.
      if (name in owner) Reflect.set(owner, name, new Proxy(Reflect.get(owner, name), { apply }));
    }
  }
}

/** Makes the functions with these names first pass their arguments to `note`, from the path at `index` on. */
function observe(names: string, note: (path: string, ...rest: unknown[]) => void, index = 0): void {
  wrap(names, (original, self, args) => {
    quietly(() => {
      const path = typeof args[index] === 'number' ? undefined : pathOf(args[index]);
      if (path) note(path, ...args.slice(index + 1));
    });
    return Reflect.apply(original, self, args);
  });
}

/** A temporary folder may be filled and removed where the wrappers cannot see it. Only the result has its path. */
function observeTemporaryFolders(): void {
  const note = <V>(made: V): V => {
    const path = pathOf(Object(made).path ?? made);
    if (path) reporter.addScratchFolder(path);
    return made;
  };
  wrap('mkdtemp mkdtempDisposable', (original, self, args) => {
    const callback = args.at(-1);
    if (typeof callback === 'function') {
      args[args.length - 1] = (error: unknown, path: unknown) => callback(error, note(path));
    }
    const made = Reflect.apply(original, self, args);
    return made instanceof Promise ? made.then(note) : note(made);
  });
}

function noteOpen(path: string, flags: unknown): void {
  const has = (letter: string, bits: number): unknown =>
    typeof flags === 'number' ? flags & bits : typeof flags === 'string' && flags.includes(letter);
  // This call is going to fail, and leaves the file as it is.
  if (has('x', O_EXCL) && statusOf(path)) return;
  if (has('a', O_APPEND)) reporter.write(path, 'append');
  else if (has('w', O_WRONLY | O_TRUNC)) reporter.write(path);
  else if (has('+', O_RDWR)) reporter.update(path);
  else reporter.read(path);
}

/** Node copies a folder natively. With a `filter`, it lists each folder through the wrappers. */
function noteCopied(path: string, _target: unknown, options: unknown): void {
  if (Object(options).filter) return;
  reporter.read(path);
  if (!statusOf(path)?.isDirectory()) return;
  reporter.read(path, 'tree');
  const names = tryOr(() => fs.readdirSync(path, { recursive: true, encoding: 'utf8' }), []);
  for (const name of names) reporter.read(join(path, name));
}

/** Of a copy with a `filter`, only the files that it accepts count. */
function observeFilteredCopies(): void {
  wrap('cp', (original, self, [source, target, options, ...rest]) => {
    const { filter } = Object(options);
    function notingFilter(from: string, to: string): unknown {
      function note(isAccepted: unknown): unknown {
        if (isAccepted) {
          quietly(() => reporter.read(from));
          quietly(() => reporter.write(to));
        }
        return isAccepted;
      }
      const answer = filter(from, to);
      return answer instanceof Promise ? answer.then(note) : note(answer);
    }
    const passed = typeof filter === 'function' ? { ...(options as object), filter: notingFilter } : options;
    return Reflect.apply(original, self, [source, target, passed, ...rest]);
  });
}

/** Only a database that is opened with `readOnly` is an input. Any other may be the job's destination. */
function observeDatabases(): void {
  // `syncBuiltinESMExports` leaves this module out, so it has to be changed before its first `import`.
  const sqlite = process.getBuiltinModule('node:sqlite');
  const Database = new Proxy(sqlite.DatabaseSync, {
    construct(original, args, target) {
      // An invalid location must fail with the error of Node.
      if (args[1]?.readOnly) quietly(() => tryOr(() => reporter.read(databaseFileOf(args[0]), 'status')));
      return Reflect.construct(original, args, target);
    },
  });
  Object.assign(sqlite, { Database, DatabaseSync: Database });
}

/** SQLite also accepts a URI, which may be relative, such as `file:rates.db?immutable=1`. */
function databaseFileOf(location: unknown): string {
  const given = pathOf(location) ?? '';
  return given.startsWith('file:') ? fileURLToPath(new URL(given, pathToFileURL('./'))) : given;
}

function observeFileSystem(): void {
  observe('open', noteOpen);
  observe('readFile openAsBlob link', (path) => reporter.read(path));
  observe('stat lstat access exists', (path) => reporter.look(path));
  observe('readlink', (path) => reporter.read(path, 'link'));
  observe('readdir opendir', (path, options) => reporter.read(path, Object(options).recursive ? 'tree' : 'names'));
  observe('copyFile cp', noteCopied);
  observe('writeFile', (path, _data, options) => noteOpen(path, Object(options).flag ?? 'w'));
  observe('appendFile', (path) => reporter.write(path, 'append'));
  observe('truncate unlink', (path) => reporter.write(path));
  observe('mkdir', (path) => reporter.makeFolder(path));
  observe('rm rmdir rename', (path) => reporter.write(path, 'remove'));
  observe('copyFile cp rename link symlink', (path) => reporter.write(path), 1);
  observeTemporaryFolders();
  observeFilteredCopies();
  syncBuiltinESMExports();
  const { loadEnvFile } = process;
  process.loadEnvFile = (path = '.env') => {
    quietly(() => reporter.read(pathOf(path) ?? ''));
    loadEnvFile(path);
  };
}

const checkedForLinks = new Set<string>();

/** Reports the links on the way to a file. An update may move one, and leave the old files in place. */
function noteLinks(path: string): void {
  for (let at = path; !checkedForLinks.has(at); at = dirname(at)) {
    checkedForLinks.add(at);
    if (!tryOr(() => fs.lstatSync(at, { throwIfNoEntry: false })?.isSymbolicLink())) continue;
    reporter.load(at, 'link');
    noteLinks(resolve(fs.realpathSync.native(dirname(at)), fs.readlinkSync(at)));
  }
}

/** Reports the files and links that decide where an import leads. A file that is missing may be there next time. */
function noteSignposts(specifier: string, parent: string, isFound: boolean): void {
  if (/^(\.\.?(\/|$)|\/|file:)/.test(specifier)) {
    const path = fileURLToPath(new URL(specifier, parent));
    for (const ending of ['', ...(isFound ? [] : GUESSED_ENDINGS)]) reporter.load(path + ending);
    // Stored paths start from the worker's real file, so they follow the links to that one.
    if (path === fileURLToPath(currentLoader()?.url as URL)) return;
    for (const ending of ['', ...GUESSED_ENDINGS]) noteLinks(path + ending);
    return;
  }
  const [name] = /^(@[^/]+\/)?[^/:#]+(?=\/|$)/.exec(specifier) ?? [];
  for (const folder of (name && createRequire(parent).resolve.paths(name)) || []) {
    const manifest = join(folder, name as string, 'package.json');
    reporter.load(manifest);
    if (!statusOf(manifest)) continue;
    reporter.load(join(folder, name as string), 'link');
    noteLinks(join(folder, specifier));
    return;
  }
  // What remains is a `#name`, or a package that imports itself.
  const ownManifest = isFound && findPackageJSON(parent);
  if (ownManifest) reporter.load(ownManifest);
}

function observeModules(): void {
  // The flags `--require` and `--import` have loaded these already.
  for (const path of Object.keys(createRequire(OPTIONS.journal).cache)) reporter.load(path);
  for (const flag of toFlags(process.execArgv)) {
    const [, url] = /^--import=(file:.*)/s.exec(flag.join('=')) ?? [];
    if (url) reporter.load(fileURLToPath(url));
  }
  registerHooks({
    resolve(specifier, context, next) {
      let url: string | undefined;
      try {
        const resolved = next(specifier, context);
        ({ url } = resolved);
        return resolved;
      } finally {
        quietly(() => noteImport(specifier, context.parentURL, url));
      }
    },
  });
}

/** @param url - undefined if the import fails, which the worker may catch */
function noteImport(specifier: string, parent: string | undefined, url: string | undefined): void {
  if (url && !url.startsWith('file:')) return;
  if (url) reporter.load(fileURLToPath(url));
  if (url && /\.[cm]?tsx?$/.test(new URL(url).pathname)) noteTsconfig(dirname(fileURLToPath(url)));
  // An invalid specifier must fail with the error of Node.
  if (parent?.startsWith('file:')) tryOr(() => noteSignposts(specifier, parent, url !== undefined));
}

/** A compiler may have read the nearest one before the wrappers were there. Its `paths` decide where imports lead. */
function noteTsconfig(folder: string): void {
  const path = join(folder, 'tsconfig.json');
  if (statusOf(path)) reporter.load(path);
  else if (dirname(folder) !== folder) noteTsconfig(dirname(folder));
}

/** Node read these when the process started. If one has changed since, the version of its variables is not known. */
function noteEnvFiles(): void {
  for (const flag of [...OPTIONS.flags, ...toFlags(process.execArgv)]) {
    const [, given] = /^--env-file(?:-if-exists)?=(.*)/s.exec(flag.join('=')) ?? [];
    if (!given) continue;
    const path = resolve(given);
    const isNewer = Number(statusOf(path)?.ctimeMs) > OPTIONS.startedAt;
    const version = isNewer
      ? { hash: UNKNOWN, stamp: '' }
      : fingerprintOf(path, 'module', undefined, OPTIONS.startedAt);
    reporter.report({ path, isRelative: false, name: '' }, 'module', version);
  }
}

unobserved(noteEnvFiles);
unobserved(observeModules);
observeFileSystem();
observeDatabases();

export const wrapSolver: WorkerPreload['wrapSolver'] = (solve) => (value, context) => {
  if (!reporter.isActive) return solve(value, context);
  const task = unobserved(() => reporter.begin(value, context.taskId));
  context.beforeOutcome = [...(context.beforeOutcome ?? []), () => quietly(() => reporter.end(task))];
  return reporter.context.run(task, () => {
    const result = solve(value, context);
    // The steps of a generator would run outside the context of its task.
    if (isGeneratorObject(result)) result.next = AsyncLocalStorage.bind(result.next.bind(result));
    return result;
  });
};
