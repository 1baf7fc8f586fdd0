import { dequal } from 'dequal';
import { fileVersion, warn } from '#platform';
import { describeValue } from '../../base/errors/describe-value.js';
import { OptionError } from '../../base/errors/error-classes.js';
import { type PoolArguments, reuse } from './create-pool.js';
import type { Pool } from './pool.js';

interface SharedPool {
  readonly pool: Pick<Pool<unknown, unknown>, 'isOpen' | 'close' | 'terminate'>;
  /** The configuration of the pool, in a form that can be compared with that of a reloaded module. */
  readonly origin: unknown;
}

/** Reloaded modules and copies of this package find it under the same key. */
const REGISTRY = Symbol.for('rearguard.sharedPools');

/**
 * Returns the pool with the given name, creating it if necessary. Use it in development servers with hot module
 * reloading, where `createPool` alone would leak a pool on every reload.
 *
 * If the options or the worker file have changed since, the pool is replaced: the old one finishes its tasks and
 * closes. Changes are not detected in files that the worker file imports, or in a file that a worker factory loads. A
 * pool that has ended is replaced as well.
 *
 * @typeParam T - the task type.
 * @typeParam R - the result type.
 * @typeParam S - the named solvers of the pool.
 * @param name - name of the pool, unique in the process. Two places that use the same name share the pool, and should
 *   configure it in the same way.
 * @param open - creates the pool with `createPool` and returns it. It is called each time, but workers are started only
 *   for a new pool.
 * @returns the pool. Do not close it unless you are done with it everywhere.
 * @throws OptionError: `name` is not a valid name, `open` does not call `createPool` and return that pool, or a pool
 *   option is invalid.
 * @example
 * {@includeCode ../../../docs/snippets/guides/shared-pool.ts}
 */
export function sharedPool<T, R, S = unknown>(name: string, open: () => Pool<T, R, S>): Pool<T, R, S> {
  if (typeof name !== 'string' || name === '') {
    throw new OptionError('name', name, `name must be the name of a pool: got ${describeValue(name)}`);
  }
  const pools = registry();
  const before = pools.get(name);
  let shared: SharedPool | undefined;
  const outer = reuse.pool;
  reuse.pool = (poolArguments, openNew) => {
    const origin = originOf(poolArguments);
    const isSame = before?.pool.isOpen && dequal(origin, before.origin);
    shared = isSame ? before : { pool: openNew(), origin };
    return shared.pool as ReturnType<typeof openNew>;
  };
  let given: Pool<T, R, S>;
  try {
    given = open();
  } finally {
    reuse.pool = outer;
  }
  if (!shared || given !== shared.pool) {
    if (shared !== before) void shared?.pool.terminate().catch(() => undefined);
    const expected = 'open must call createPool and return that pool, as in () => createPool(…)';
    throw new OptionError('open', given, `${expected}: got ${describeValue(given)}`);
  }
  pools.set(name, shared);
  if (before && before !== shared)
    before.pool.close().catch((error) => warn(`the pool "${name}", now replaced: ${error}`));
  return given;
}

function registry(): Map<string, SharedPool> {
  const scope = globalThis as { [REGISTRY]?: Map<string, SharedPool> };
  scope[REGISTRY] ??= new Map();
  return scope[REGISTRY];
}

/** Functions are compared by their source text, because reloading a module creates new ones. */
function originOf({ worker, options: given, solver }: PoolArguments): unknown {
  const serializer = given.serializer && [given.serializer.encode, given.serializer.decode].map(String);
  const { timeout, retry } = given.taskDefaults ?? {};
  const taskDefaults = [timeout, retry?.count, retry?.delay, retry?.shouldRetry].map(String);
  // The clone warning remembers whether its pool has warned.
  const options = { ...given, solver, cloneWarning: undefined, serializer, taskDefaults };
  if (worker.kind === 'url') return { file: worker.url.href, version: fileVersion(worker.url), options };
  if (worker.kind === 'external') return { name: worker.name, options };
  const { setup, teardown, onBroadcast } = worker.kind === 'inline' ? worker.hooks : {};
  const code =
    worker.kind === 'factory'
      ? [worker.create]
      : [worker.functions ?? worker.solve, worker.solverNames, setup, teardown, onBroadcast];
  return { code: code.map(String), options };
}
