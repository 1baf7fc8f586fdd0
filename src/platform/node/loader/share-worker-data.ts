import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { attempt } from '../attempt.js';
import { resolveInstalled } from './resolve-installed.js';

/** Sets `Piscina.workerData` and `Tinypool.workerData`, as the worker scripts of these pools do. */
export function shareWorkerData(file: URL, workerData: unknown): void {
  if (workerData === undefined) return;
  Reflect.set(process, '__tinypool_state__', { workerData });
  attempt(() => {
    const require = createRequire(file);
    require(join(dirname(resolveInstalled('piscina', file)), 'common.js')).commonState.workerData = workerData;
  });
}
