// The entry of a worker whose file does not show a call of `exposeSolver`. It loads that file and makes the call for it.
import { writeSync } from 'node:fs';
import { createRequire, Module } from 'node:module';
import { extname } from 'node:path';
import { setImmediate, setTimeout } from 'node:timers';
import { fileURLToPath } from 'node:url';
import { getEnvironmentData, isMainThread, parentPort } from 'node:worker_threads';
import { foreignSolver } from '../../../base/interop/plain-function-solver.js';
import type { Solve } from '../../../base/types/solver.js';
import type { Envelope } from '../../thread-notices.js';
import { toBytes } from '../process/framing.js';
import { UP } from '../process/pipe-descriptors.js';
import { attempt } from '../start/flag-paths.js';
import { callsExpose, importsHelper, mustBeMain, textOf } from './file-text.js';
import { findKind } from './find-kind.js';
import { FILE, LOADER, type Loader } from './loader-mark.js';
import { isOwnCall } from './own-call.js';
import { plainModule, type Transfer } from './plain-module.js';
import { removeThreadsJsListeners } from './threads-js-listeners.js';
import { type ParentPort, portInProcess, watchExpose } from './watch-expose.js';

interface Runtime {
  exposeSolver(solve: Solve<unknown, unknown>): object;
  readonly transfer: Transfer;
}

/** A file that brings its own copy does not need it. */
const loadRuntime = (): Promise<Runtime> => import(new URL('worker.js', import.meta.url).href);

const url = new URL(String(isMainThread ? process.argv.splice(2, 1)[0] : getEnvironmentData(FILE)));
const text = textOf(url);
const isAnnounced = callsExpose(text) || importsHelper(url, text);
const loader: Loader = { url, offer: () => undefined, isOwnCall: () => isOwnCall(url) };
Reflect.set(process, LOADER, loader);

async function load(offer: Loader['offer']): Promise<unknown> {
  loader.offer = offer;
  if (url.protocol !== 'file:') return import(url.href);
  const path = fileURLToPath(url);
  const require = createRequire(url);
  if (/\.tsx?$/.test(path) && !require.extensions['.ts'] && callsExpose(text)) {
    const module = withTsNode(require, path);
    if (module) return module;
  }
  if (mustBeMain(text, isAnnounced)) {
    process.argv[1] = path;
    // With `--import`, as in each worker process, `runMain` begins later. An import that comes first is no main module.
    if (/\brequire\.main\b/.test(text) && !text.includes('import.meta')) Reflect.get(Module, '_load')(path, null, true);
    else Module.runMain(path);
    await new Promise((resolve) => setImmediate(resolve));
  }
  try {
    return await import(url.href);
  } catch (error) {
    // Compilers such as ts-node/register teach only `require` their extensions.
    const isUnknown = (error as NodeJS.ErrnoException | undefined)?.code === 'ERR_UNKNOWN_FILE_EXTENSION';
    if (!isUnknown || path.endsWith('.js') || !require.extensions[extname(path)]) throw error;
    return { default: require(path) };
  }
}

/** Loads a file as `Worker` of threads.js does. Undefined if ts-node is not installed, or the file is an ES module. */
function withTsNode(require: NodeJS.Require, path: string): object | undefined {
  const register = attempt(() => require.resolve('ts-node/register/transpile-only'));
  if (!register) return undefined;
  require(register);
  try {
    return { default: require(path) };
  } catch (error) {
    if ((error as NodeJS.ErrnoException | undefined)?.code !== 'ERR_REQUIRE_ESM') throw error;
    return undefined;
  }
}

/** The listeners of the file do not hear the `beforeExit` that tells it: they would close what tasks need. */
const idle = (ms: number): Promise<void> =>
  new Promise((resolve) => {
    const listeners = process.rawListeners('beforeExit') as (() => void)[];
    const end = (): void => {
      process.off('beforeExit', end);
      for (const listener of listeners.splice(0)) process.on('beforeExit', listener);
      // Promises alone do not keep a worker alive.
      setImmediate(resolve);
    };
    process.removeAllListeners('beforeExit').on('beforeExit', end);
    const timer = Number.isFinite(ms) ? setTimeout(end, ms) : undefined;
    // A thread of Deno ends without that event.
    if (isMainThread || !process.versions.deno) timer?.unref();
  });

function warn(): void {
  const notice: Envelope = { rearguard: { type: 'no-solver', file: url.href } };
  if (isMainThread) writeSync(UP, toBytes(notice));
  else parentPort?.postMessage(notice);
}

const warnOfGuard = (): void =>
  process.emitWarning(
    `the pool uses the exports of ${url.href}, which has not called exposeSolver. In Bun a worker is never the main module, so make that call without asking for it`,
    'RearguardWarning',
  );

async function start(): Promise<void> {
  removeThreadsJsListeners();
  const kind = await findKind({
    isAnnounced,
    watchers: [watchExpose((parentPort as ParentPort | null) ?? portInProcess(url), () => process.exit(1))],
    load,
    functionsOf: async (module) => plainModule(module, (await loadRuntime()).transfer),
    idle,
    later: (work, ms) => void setTimeout(work, ms).unref(),
    warn,
  });
  if (typeof kind === 'function') return kind();
  if (process.versions.bun && mustBeMain(text, true) && importsHelper(url, text)) warnOfGuard();
  const { exposeSolver } = await loadRuntime();
  const module = foreignSolver(kind);
  const ignore = loader.offer;
  loader.offer = (begin) => begin();
  // The worker begins later, with the object that this call returns.
  Object.assign(exposeSolver(module.solve), module);
  loader.offer = ignore;
}

// As an uncaught error, which no listener for rejections that the file has added can swallow.
start().catch((error: unknown) =>
  process.nextTick(() => {
    // Deno's `import()` reports a syntax error as a `TypeError`.
    const [, syntax] = (error instanceof TypeError && /^SyntaxError: (.*)/s.exec(error.message)) || [];
    throw syntax ? new SyntaxError(syntax) : error;
  }),
);
