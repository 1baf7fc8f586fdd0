import type { CompileRecord, MakeRecord } from '../../protocol/value-reader.js';
import { setImmediate, setTimeout } from '../../timers.js';

/** Returns undefined if `action` throws: a file or a package is missing, or this process may not read it. */
export function attempt<V>(action: () => V): V | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}

/** Runs `work` in the next turn of the event loop, after messages that have arrived. Deno calls back `setImmediate` many times before it receives a message, but a timer only once. */
export const afterMessages: (work: () => void) => void = process.versions.deno
  ? (work) => void setTimeout(work, 0)
  : (work) => void setImmediate(work);

const warned = new Set<string>();

/** Emits a process warning. */
export const warn = (message: string): void => process.emitWarning(message, 'RearguardWarning');

/** Emits a process warning about something that is allowed but rarely intended, once for each code and subject. `--disable-warning=CODE` hides it. */
export function warnOnce(code: string, message: () => string, subject = ''): void {
  if (warned.has(code + subject)) return;
  warned.add(code + subject);
  process.emitWarning(message(), { type: 'RearguardWarning', code });
}

/**
 * Generates a function that builds an object literal, which is several times faster than assigning keys, and uses less
 * memory.
 */
export const compileRecord: CompileRecord = (keys) => {
  // Only string literals get into the code. In a literal, `__proto__` would set the prototype.
  if (keys.some((key) => typeof key !== 'string' || key === '__proto__')) return undefined;
  const fields = keys.map((key, at) => `${JSON.stringify(key)}: stack[from + ${at}]`);
  try {
    return new Function('stack', 'from', `return { ${fields} };`) as MakeRecord;
  } catch {
    // Code generation is disallowed in this process.
    return undefined;
  }
};

const REPLACE_INSTEAD = 'use recycle: { maxHeapMb }, which replaces a worker whose heap grows';

type Option = 'resourceLimits' | 'execArgv' | 'env' | 'isolation';

const IN_BUN: Partial<Record<Option, string>> = {
  resourceLimits: `resourceLimits have no effect in Bun: ${REPLACE_INSTEAD}`,
  execArgv: 'execArgv has no effect in Bun',
};

const IN_DENO: Partial<Record<Option, string>> = {
  resourceLimits: `resourceLimits do not work in Deno, which does not say when a worker runs out of memory: ${REPLACE_INSTEAD}`,
  execArgv: 'execArgv does not work in Deno',
};

const WITHOUT_PERMISSIONS =
  'execArgv must repeat the flag --permission and the --allow- flags of this process, because it replaces them in the workers';

const NO_PROGRAM =
  "isolation: 'process' does not work in a single executable, which would start itself again: use threads, or run the program with node";

/** The properties that single-executable packagers set on `process`. */
interface Packed {
  /** Set by `@yao-pkg/pkg`. */
  readonly pkg?: unknown;
  getBuiltinModule?(id: string): { isSea?(): boolean } | undefined;
}

/** Whether `process.execPath` is this program, and not a runtime that can run another file. */
export function isSingleExecutable(): boolean {
  const { pkg, getBuiltinModule } = process as Packed;
  const { Bun, Deno } = globalThis as { Bun?: { main: string }; Deno?: { build: { standalone?: boolean } } };
  return Boolean(
    pkg || getBuiltinModule?.('node:sea')?.isSea?.() || Bun?.main.includes('$bunfs') || Deno?.build.standalone,
  );
}

/** Node 20 only knows the second. */
const PERMISSION_FLAGS = ['--permission', '--experimental-permission'];

/** Returns the reason why this runtime does not support an option value, or undefined if it does. */
export function unsupportedReason(option: Option, value: unknown): string | undefined {
  if (option === 'isolation') return value === 'process' && isSingleExecutable() ? NO_PROGRAM : undefined;
  const { bun, deno } = process.versions;
  if (bun) return IN_BUN[option];
  if (deno) return IN_DENO[option];
  // Only Node has this property, and only with `--permission`.
  if (option !== 'execArgv' || !('permission' in process)) return undefined;
  return PERMISSION_FLAGS.some((flag) => (value as string[]).includes(flag)) ? undefined : WITHOUT_PERMISSIONS;
}
