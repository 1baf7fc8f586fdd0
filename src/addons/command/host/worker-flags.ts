import type { PoolOptions } from '../../../base/contract/pool-options.js';
import { oneOf, wholeNumber } from '../command-line.js';
import { type Flags, flag, toggle } from '../flags.js';

/** What is set where the workers are: in `rearguard host`, or in `rearguard run` without `--nats`. */
export const WORKER_FLAGS: Flags<Pick<PoolOptions, 'size' | 'concurrency' | 'isolation' | 'recycle' | 'spread'>> = {
  size: flag(wholeNumber, 'N', 'number of workers (default: number of processors)'),
  concurrency: flag(wholeNumber, 'N', 'tasks that a worker runs at the same time (default 1)'),
  isolation: flag(oneOf('thread', 'process'), 'KIND', 'workers are threads or processes: thread, process'),
  recycle: flag((text, name) => ({ afterTasks: wholeNumber(text, name) }), 'N', 'replace each worker after N tasks'),
  spread: toggle('each task is an array of arguments for a plain module'),
};
