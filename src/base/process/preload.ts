// Passes `preload.embedded.ts` to a worker process, on its command line.

import { code as guard } from '#embedded/guard';
import { code as preload } from '#embedded/preload';
import type { ProcessMark } from '../platform/node/marks.js';
import { isNode } from '../platform/node/runtime.js';

/** Whether a worker process leads a process group, which contains its subprocesses. Windows has none. */
export const HAS_GROUP: boolean = process.platform !== 'win32';

/** Gives a process the default stack size of a thread. */
export const DEFAULT_STACK_FLAG = '--stack-size=4096';

/**
 * The Deno arguments that run a file as Node would. Deno's own translation of Node flags does not support a preload.
 */
const RUN_IN_DENO = ['run', '--allow-all', '--unstable-bare-node-builtins', '--unstable-detect-cjs'];

export interface PreloadOptions extends Pick<ProcessMark, 'isProgram' | 'ancestors'> {
  readonly waitsForDebugger: boolean;
  readonly hasWorkerData: boolean;
  /** The streams whose writes the worker sends to the pool. See output.ts. */
  readonly forwarded: readonly ('stdout' | 'stderr')[];
  /** The forwarded streams whose blocking mode is shared with the pool's process. */
  readonly shared: readonly ('stdout' | 'stderr')[];
}

/** The last flags before the file of a worker: they run the preload. */
export const preloadFlags = (options: PreloadOptions): readonly string[] => [
  ...(process.versions.deno ? RUN_IN_DENO : []),
  isNode() ? '--import' : '--preload',
  `data:text/javascript,${encodeURIComponent(`const OPTIONS=${JSON.stringify({ ...options, guard })};${preload}`)}`,
];

/** Kills a worker process from within, with its group. */
export const killSelf = (): true => process.kill(HAS_GROUP ? -process.pid : process.pid, 'SIGKILL');
