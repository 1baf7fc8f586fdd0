// Worker files in TypeScript: which tool compiles them for the main thread, so that a worker can set up the same one,
// and which files a path may stand for.

import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isTsNodeCommand, parseFlags } from '../platform/node/flags.js';
import { isNode } from '../platform/node/runtime.js';
import type { TestRunner, TsNode, Tsx, TypeScriptTool } from '../platform/node/typescript-tool.js';

/**
 * Returns the tool that a worker has to set up in order to load `file` as this thread would.
 *
 * @param execArgv - the flags of the worker, unless it inherits them
 */
export function detectTool(file: URL, execArgv: readonly string[] = process.execArgv): TypeScriptTool | undefined {
  // Bun and Deno compile TypeScript themselves, and tools are set up only for files.
  if (!isNode() || file.protocol !== 'file:') return undefined;
  // For a JavaScript file, the only tool that counts is tsx, if the worker's flags or NODE_OPTIONS ask for it.
  if (!isTypeScript(file.pathname)) return detectTsx(file, execArgv);
  // A TypeScript file needs a compiler, so the flags of this thread count too, even if the worker has its own.
  return detectTsx(file, [...execArgv, ...process.execArgv]) ?? detectTsNode(file) ?? detectTestRunner(file);
}

export const isTypeScript = (path: string): boolean => /\.([cm]?ts|tsx)$/.test(path);

/** The paths to try if `path` does not exist: its compiled file, its source, or the path with an extension. */
export function alternativePaths(path: string): string[] {
  if (isTypeScript(path)) return [path.replace(/tsx?$/, 'js')];
  if (/\.[cm]js$/.test(path)) return [path.replace(/js$/, 'ts')];
  if (path.endsWith('.js')) return [path.replace(/js$/, 'ts'), path.replace(/js$/, 'tsx')];
  return ['.js', '.ts', '.tsx', '/index.js', '/index.ts'].map((suffix) => path + suffix);
}

/** The value of `--import` that loads tsx, by name or by path. */
const TSX = /^tsx(\/esm)?$|[\\/]tsx[\\/]dist[\\/](loader|esm[\\/]index)\.mjs$/;

/** Looks for `--import tsx` or `--import=tsx` in `execArgv` and NODE_OPTIONS. Undefined if neither loads tsx. */
function detectTsx(file: URL, execArgv: readonly string[]): Tsx | undefined {
  const specifier = [...execArgv, ...parseFlags(process.env.NODE_OPTIONS).flat()]
    .map((word) => word.replace(/^--import=/, ''))
    .find((word) => TSX.test(word));
  if (!specifier) return undefined;
  const path = specifier.startsWith('file:') ? fileURLToPath(specifier) : specifier;
  return { name: 'tsx', from: file.href, specifier: path.startsWith('.') ? resolve(path) : path };
}

interface TsNodeService {
  readonly configFilePath?: string;
  readonly options: Readonly<Record<string, unknown>>;
}

/** Returns what a worker needs to register ts-node with this thread's options. Undefined if ts-node is not active. */
function detectTsNode(file: URL): TsNode | undefined {
  // ts-node stores its service under this symbol when it registers.
  const service: TsNodeService | undefined = Reflect.get(process, Symbol.for('ts-node.register.instance'));
  if (!service) return undefined;
  // Checking the types again would add seconds to the start of every worker.
  const options = { ...service.options, project: service.configFilePath, transpileOnly: true, typeCheck: false };
  // If the flags name the ts-node command, the worker uses that copy. Otherwise it resolves one from the worker file.
  return { name: 'ts-node', from: process.execArgv.find(isTsNodeCommand) ?? file.href, options };
}

/** Recognises Jest and Vitest by their environment variables, and tells to which module format they compile. */
function detectTestRunner({ href: from }: URL): TestRunner | undefined {
  if (process.env.JEST_WORKER_ID) {
    // Jest runs ES modules only with --experimental-vm-modules, which adds this class.
    const runsModules = 'SourceTextModule' in process.getBuiltinModule('node:vm');
    return { name: 'jest', from, format: runsModules ? 'module' : 'commonjs' };
  }
  return process.env.VITEST ? { name: 'vitest', from, format: 'module' } : undefined;
}
