import { OptionError } from '../../base/errors/error-classes.js';
import { safeOptions } from '../../base/interop/prototype-pollution.js';
import type { PoolOptions } from '../../base/types/pool-options.js';
import type { OpenCarrier, WorkerSource } from '../platform-types.js';
import { openProcess } from './process/start-process.js';

/**
 * Returns the function that starts worker processes, or undefined if the pool uses threads.
 *
 * @throws OptionError: processes cannot run this worker, or an option needs them.
 */
export function carriers(
  worker: WorkerSource,
  { isolation, env, recycle }: Pick<PoolOptions, 'isolation' | 'env' | 'recycle'>,
): OpenCarrier | undefined {
  if (isolation !== 'process') {
    requireProcessIsolation('recycle.maxRssMb', recycle?.maxRssMb, 'the memory of one process');
    const { UV_THREADPOOL_SIZE: size } = safeOptions(env);
    // Deno asks for a permission when a variable is read, so read it only if there is something to compare.
    if (size !== undefined && size !== process.env.UV_THREADPOOL_SIZE) {
      requireProcessIsolation('env.UV_THREADPOOL_SIZE', size, 'one thread pool');
    }
    return undefined;
  }
  if (worker.kind === 'url' && worker.url.protocol === 'file:') return openProcess;
  throw new OptionError('isolation', isolation, `isolation: 'process' needs a worker file: ${EXPECTED}`);
}

function requireProcessIsolation(option: string, given: unknown, shared: string): void {
  if (given === undefined) return;
  const reason = `${option} needs isolation: 'process', because all threads of a process share ${shared}`;
  throw new OptionError(option, given, reason);
}

const EXPECTED = "pass its URL, such as new URL('./solve.worker.js', import.meta.url)";
