// What differs between Node, Bun and Deno, and between the ways in which they are started: with permissions, without
// code generation, or as a single executable.

import { existsSync } from 'node:fs';
import { clearTimeout, setImmediate, setTimeout } from '../../../utils/timers.js';
import { tryOr } from '../../../utils/try-or.js';
import { outsideZone } from '../../../utils/zones.js';
import type { CompileRecord, MakeRecord } from '../../serialization/value-reader.js';

/** False in Bun and Deno, which imitate Node. */
export const isNode = (): boolean => !process.versions.bun && !process.versions.deno;

/**
 * Whether this code runs from the package's own files, and not as a part of an application's bundle. A bundle contains
 * its own copies of the dependencies, and those that are installed near it may be any others.
 */
export const isUnbundled = (): boolean => /\/dist\/(node|commonjs)\/|\.ts$/.test(import.meta.url);

let v8: typeof import('node:v8') | undefined;

/** Returns `node:v8`. Importing it would slow down every start, and only worker processes and memory limits need it. */
export const loadV8 = (): typeof import('node:v8') => (v8 ??= process.getBuiltinModule('node:v8'));

/**
 * Runs `work` in the next turn of the event loop, after messages that have arrived. Deno 2.9.6 calls back
 * `setImmediate` many times before it receives a message, but a timer only once. See
 * test/upstream/deno-immediates-before-messages.sh.
 */
export const afterMessages: (work: () => void) => void = /* @__PURE__ */ (() =>
  process.versions.deno ? (work) => void setTimeout(work, 0) : (work) => void setImmediate(work))();

/** Runs `work` after `ms`, without keeping the process alive. Returns a function that cancels it. */
export const background = (work: () => void, ms: number): (() => void) => {
  const timer = outsideZone(() => setTimeout(work, ms)).unref();
  return () => clearTimeout(timer);
};

/**
 * Like `require.resolve` in the module `from`, but written so that no bundler follows it.
 *
 * @throws Error: the package is not installed
 */
export function resolveInstalled(specifier: string, from: URL | string): string {
  const required = process.getBuiltinModule('node:module').createRequire(from);
  // Where there is no node_modules folder, Bun would download the package.
  if (process.versions.bun && !required.resolve.paths(specifier)?.some((folder) => existsSync(folder))) {
    throw new Error(`${specifier} is not installed`);
  }
  return required.resolve(specifier);
}

/**
 * Generates a function that builds an object literal, which is several times faster than assigning keys, and uses less
 * memory.
 */
export const compileRecord: CompileRecord = (keys) => {
  // Only string literals get into the code. In a literal, `__proto__` would set the prototype.
  if (keys.some((key) => typeof key !== 'string' || key === '__proto__')) return undefined;
  const fields = keys.map((key, at) => `${JSON.stringify(key)}: stack[from + ${at}]`);
  // Code generation may be disallowed in this process.
  return tryOr(() => new Function('stack', 'from', `return { ${fields} };`) as MakeRecord);
};

/** Whether `process.execPath` is this program, and not a runtime that can run another file. */
export function isSingleExecutable(): boolean {
  // `@yao-pkg/pkg` sets `process.pkg`.
  const { pkg, getBuiltinModule } = process as NodeJS.Process & { pkg?: unknown };
  const { Bun, Deno } = globalThis as { Bun?: { main: string }; Deno?: { build: { standalone?: boolean } } };
  return Boolean(
    pkg || getBuiltinModule?.('node:sea')?.isSea?.() || Bun?.main.includes('$bunfs') || Deno?.build.standalone,
  );
}

type RuntimeOption = 'resourceLimits' | 'execArgv' | 'env' | 'isolation';

const ADVICE = 'use recycle: { maxHeapMb }, which replaces a worker whose heap grows';

const UNSUPPORTED_IN_BUN: Partial<Record<RuntimeOption, string>> = {
  resourceLimits: `resourceLimits have no effect in Bun: ${ADVICE}`,
  execArgv: 'execArgv has no effect in Bun',
};

const UNSUPPORTED_IN_DENO: Partial<Record<RuntimeOption, string>> = {
  resourceLimits: `resourceLimits do not work in Deno, which does not say when a worker runs out of memory: ${ADVICE}`,
  execArgv: 'execArgv does not work in Deno',
};

const WITHOUT_PERMISSIONS =
  'execArgv must repeat the flag --permission and the --allow- flags of this process, ' +
  'because it replaces them in the workers';

const IN_SINGLE_EXECUTABLE =
  "isolation: 'process' does not work in a single executable, which would start itself again: use threads, " +
  'or run the program with node';

/** Returns the reason why this runtime does not support an option value, or undefined if it does. */
export function unsupportedReason(option: RuntimeOption, value: unknown): string | undefined {
  if (option === 'isolation') return value === 'process' && isSingleExecutable() ? IN_SINGLE_EXECUTABLE : undefined;
  const { bun, deno } = process.versions;
  if (bun) return UNSUPPORTED_IN_BUN[option];
  if (deno) return UNSUPPORTED_IN_DENO[option];
  // Under Node's permission model, which adds `process.permission`, `execArgv` must not free workers from it.
  if (option !== 'execArgv' || !('permission' in process)) return undefined;
  return (value as string[]).includes('--permission') ? undefined : WITHOUT_PERMISSIONS;
}
