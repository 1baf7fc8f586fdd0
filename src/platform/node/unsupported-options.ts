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
