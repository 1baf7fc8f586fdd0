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
  if (tool) await registerTool(tool);
  // tsx hooks `import`, so it does not need the detour through `require` below.
  if (tool?.name === 'tsx') return import(url.href);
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

/** Sets up the tool in this worker. */
async function registerTool(tool: TypeScriptTool): Promise<void> {
  if (tool.name === 'tsx') {
    // This does nothing if the worker has inherited the flag, because a module runs only once.
    const path = tryOr(() => createRequire(tool.from).resolve(tool.specifier));
    if (path) await import(pathToFileURL(path).href);
  } else if (tool.name === 'ts-node') {
    // ts-node sets this symbol when it registers. It has done so if the worker inherited `--require ts-node/register`.
    if (!(Symbol.for('ts-node.register.instance') in process)) {
      createRequire(tool.from)('ts-node').register(tool.options);
    }
  } else {
    // The tool is Jest or Vitest. The hooks for their compilers are a separate entry point of this package.
    const hooks: typeof import('./typescript-hooks.js') = await import(
      new URL('typescript-hooks.js', import.meta.url).href
    );
    hooks.installHooks(tool);
  }
}
