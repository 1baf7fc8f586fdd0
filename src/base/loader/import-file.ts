// How the loader imports a worker file: with the TypeScript tool of the main thread, and with what the file would find
// in the pool that it was written for.

import { createRequire } from 'node:module';
import { dirname, extname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { isMainThread, workerData } from 'node:worker_threads';
import { tryOr } from '../../utils/try-or.js';
import { isNode, resolveInstalled } from '../platform/node/runtime.js';
import type { TypeScriptTool } from '../platform/node/typescript-tool.js';
import { isTypeScript } from './typescript.js';

/** Loads a worker file with the TypeScript tool of the main thread. Resolves to its module namespace. */
export async function importFile(url: URL, tool: TypeScriptTool | undefined): Promise<unknown> {
  // Bun and Deno compile TypeScript themselves, and tools are set up only for files.
  if (url.protocol !== 'file:' || !isNode()) return import(url.href);
  const hasCompiler = tool && (await registerTool(tool));
  // tsx hooks `import`, so it does not need the detour through `require` below.
  if (tool?.name === 'tsx') return import(url.href);
  // The file is TypeScript, but the main thread has no tool, or none that a worker can use. Fall back to the project's
  // ts-node, if it is installed.
  if (!hasCompiler && isTypeScript(url.pathname)) registerInstalledTsNode(url);
  // Compilers such as ts-node hook only `require`, so a file with such a hook is required. Any other is imported.
  return requireWithHook(url) ?? import(url.href);
}

/**
 * Lets a file that was written for piscina or tinypool read `isWorkerThread`, `workerData` and the like from those
 * packages, by setting the private state that their own worker scripts would set.
 */
export function imitateOtherPools(file: URL, workerId: number | undefined): void {
  // This runs in a worker, so a main thread is that of a worker process.
  const kind = isMainThread ? { isChildProcess: true } : { isWorkerThread: true };
  Reflect.set(process, '__tinypool_state__', { ...kind, isTinypoolWorker: true, workerData, workerId });
  // piscina keeps its state in one of its modules. If piscina is not installed, `tryOr` ignores the error.
  tryOr(() => {
    const { commonState } = createRequire(file)(join(dirname(resolveInstalled('piscina', file)), 'common.js'));
    // `isWorkerThread` is true even in a process: files for piscina use it to tell any worker from the main program.
    Object.assign(commonState, { isWorkerThread: true, workerData });
  });
}

const codeOf = (error: unknown): string => String((error as NodeJS.ErrnoException | undefined)?.code);

/**
 * Loads a file with `require`, because compilers such as ts-node hook only that. The result has the shape that
 * `import()` gives to CommonJS. Undefined if the caller should import the file instead: it is JavaScript, its extension
 * has no hook, or it turns out to be an ES module.
 */
function requireWithHook(url: URL): object | undefined {
  const require = createRequire(url);
  const path = fileURLToPath(url);
  // ts-node handles .cts in its hook for .js, so the hook for .ts stands for all TypeScript extensions.
  const extension = isTypeScript(path) ? '.ts' : extname(path);
  if (/^\.[cm]?js$/.test(extension) || !require.extensions[extension]) return undefined;
  try {
    return { default: require(path) };
  } catch (error) {
    // If the file or a dependency is an ES module which `require` cannot load, the caller has to import the file.
    if (['ERR_REQUIRE_ESM', 'ERR_REQUIRE_ASYNC_MODULE'].includes(codeOf(error))) return undefined;
    throw error;
  }
}

/** Sets up the tool in this worker. Resolves to false if it has no compiler that a worker can use. */
async function registerTool(tool: TypeScriptTool): Promise<boolean> {
  // Node strips the types itself.
  if (tool.name === 'node') return true;
  // `tool.from` is a file from which the package of the tool can be resolved.
  const requireTool = createRequire(tool.from);
  if (tool.name === 'tsx') return registerTsx(requireTool).then(() => true);
  if (tool.name === 'ts-node') {
    // ts-node sets this symbol when it registers. It has done so if the worker inherited `--require ts-node/register`.
    if (!(Symbol.for('ts-node.register.instance') in process)) requireTool('ts-node').register(tool.options);
    return true;
  }
  // The tool is Jest or Vitest. The hooks for their compilers are a separate entry point of this package.
  const hooks: typeof import('./typescript-hooks.js') = await import(
    new URL('typescript-hooks.js', import.meta.url).href
  );
  return hooks.installHooks(tool);
}

/**
 * Registers the project's ts-node for a CommonJS worker file, even if Node could strip the types, as `Worker` of
 * threads.js does. ES modules are left alone, because this registration hooks only `require`.
 */
function registerInstalledTsNode(url: URL): void {
  const require = createRequire(url);
  const tsNode = tryOr(() => require.resolve('ts-node/register/transpile-only'));
  // Do nothing if ts-node is not installed, a compiler is already registered, or the file is always an ES module.
  if (!tsNode || require.extensions['.ts'] || url.pathname.endsWith('.mts')) return;
  const isCommonJs = url.pathname.endsWith('.cts') || packageType(dirname(fileURLToPath(url))) !== 'module';
  // Loading this module registers ts-node.
  if (isCommonJs) require(tsNode);
}

/** The `type` in the nearest package.json. */
function packageType(folder: string): unknown {
  const manifest = tryOr(() => createRequire(import.meta.url)(join(folder, 'package.json')));
  return manifest || dirname(folder) === folder ? manifest?.type : packageType(dirname(folder));
}

/**
 * Registers the hooks of tsx, unless they are active already or its API cannot be found. A thread inherits `--import
 * tsx`, but on Node 20 tsx 4 registers its hooks only in the main thread.
 */
async function registerTsx(requireTool: NodeJS.Require): Promise<void> {
  // To test whether tsx is active, resolve this file's own URL without `.js`. tsx restores the extension; Node does
  // not.
  const isActive = tryOr(() => import.meta.resolve(import.meta.url.replace(/\.js$/, ''))) === import.meta.url;
  const api = tryOr(() => requireTool.resolve('tsx/esm/api'));
  if (isActive || !api) return;
  // tsx has separate hooks for `require` and for `import`. Loading `tsx/cjs` adds the hook for `require`.
  if (!requireTool.extensions['.ts']) requireTool('tsx/cjs');
  // `register` adds the hook for `import`. It is taken from the ES module build of the API, which lies next to the
  // CommonJS build that `require.resolve` has found.
  const tsx = await import(pathToFileURL(api.replace(/\.cjs$/, '.mjs')).href);
  tsx.register();
}
