import { Worker, type WorkerOptions } from 'node:worker_threads';
import type { ThreadOptions } from '../../platform-types.js';
import { type Flag, nameOf, parseFlags, printFlags } from './flag-paths.js';
import { environmentOf, inheritedFlags, type WorkerEnvironment } from './worker-environment.js';

/**
 * Starts a thread with the same environment and flags as the first thread of its pool. Unchanged settings are left for
 * Node to inherit.
 */
export function newThread(url: URL, options: ThreadOptions): Worker {
  const { name, resourceLimits, workerData } = options;
  // Node also reads options from the prototype chain.
  const create = (env: object | undefined, execArgv: readonly string[] | undefined): Worker =>
    new Worker(url, { __proto__: null, name, resourceLimits, workerData, env, execArgv } as WorkerOptions);
  if (process.versions.bun || process.versions.deno) return create(options.env, undefined);

  const environment = environmentOf(options, false);
  const { env } = environment;
  // Node adds it to the `env` of a process, but not to that of a thread.
  if (options.env && process.env.NODE_V8_COVERAGE) env.NODE_V8_COVERAGE ??= process.env.NODE_V8_COVERAGE;
  let { flags } = environment;
  const passesEnv = options.env || !isPresentEnv(env);
  // A thread that inherits --input-type cannot load a file.
  const hasInputType = process.execArgv.some((word) => word.startsWith('--input-type'));
  const passesFlags =
    options.execArgv || hasInputType || printFlags(flags) !== printFlags(inheritedFlags(process.execArgv));
  for (;;) {
    try {
      return create(passesEnv ? env : undefined, passesFlags ? flags.flat() : undefined);
    } catch (error) {
      // Process-wide flags apply to a thread anyway, but Node rejects them in `execArgv`. Only this error lists them.
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== 'ERR_WORKER_INVALID_EXEC_ARGV') throw error;
      const isAllowed = (flag: Flag): boolean => !message.split(/[ ,=]/).includes(nameOf(flag));
      const isInEnv = message.includes('NODE_OPTIONS');
      const tried = isInEnv ? parseFlags(env.NODE_OPTIONS) : flags;
      if ((isInEnv ? options.env : options.execArgv) || tried.every(isAllowed)) throw error;
      if (isInEnv) env.NODE_OPTIONS = printFlags(tried.filter(isAllowed));
      else flags = tried.filter(isAllowed);
    }
  }
}

function isPresentEnv(env: WorkerEnvironment['env']): boolean {
  const present = Object.entries(process.env);
  return present.length === Object.keys(env).length && present.every(([name, value]) => env[name] === value);
}
