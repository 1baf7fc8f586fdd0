import { AsyncLocalStorage } from 'node:async_hooks';
import { Buffer } from 'node:buffer';
import { Console } from 'node:console';
import { Writable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import { isMainThread } from 'node:worker_threads';
import type { PoolOptions } from '../../../base/types/pool-options.js';
import type { SolverHooks, SolverModule, TaskContext } from '../../../base/types/solver.js';
import { forwardOutput } from './inherited-output.js';
import type { PrintedText } from './printed-text.js';

/** A solver whose output is captured. */
export interface CapturedSolver {
  readonly module: SolverModule<unknown, unknown>;
  /** Runs code of a task outside of the call of its solver. */
  inTask(task: TaskContext, work: () => void): void;
}

/**
 * Sends all that this worker prints from now on to the pool, with the task that printed it, or drops it. Returns
 * undefined if it does not matter which task prints.
 */
export function captureOutput(
  { solve, hooks }: SolverModule<unknown, unknown>,
  logs: PoolOptions['logs'],
  post: (message: object) => void,
): CapturedSolver | undefined {
  if (logs === 'ignore') redirectOutput(() => undefined);
  // Processes, and the threads of Bun and Deno, write to the file descriptors directly.
  if (logs === 'inherit' && !isMainThread && !process.versions.bun && !process.versions.deno) forwardOutput(post);
  if (logs !== 'capture') return undefined;
  const current = new AsyncLocalStorage<TaskContext | undefined>();
  redirectOutput((stream, text) => {
    const { taskId, attempt } = current.getStore() ?? {};
    post({ printed: { stream, text, at: Date.now(), taskId, attempt } });
  });
  // A hook may be called in the context of the last task.
  const outsideOfTasks = ([name, hook]: [string, ((...args: unknown[]) => unknown) | undefined]) => [
    name,
    name === 'serializer' ? hook : (...args: unknown[]) => current.run(undefined, () => hook?.apply(hooks, args)),
  ];
  return {
    module: {
      solve: (value, task) => current.run(task, () => solve(value, task)),
      hooks: Object.fromEntries(Object.entries(hooks).map(outsideOfTasks)) as SolverHooks,
    },
    inTask: (task, work) => current.run(task, work),
  };
}

/** In the main thread of Bun, the streams ignore a new `_write`, and the console does not use them. */
const mustReplace = isMainThread && process.versions.bun !== undefined;

/**
 * Gives `print` all that is written to `process.stdout` and `process.stderr`, at once.
 *
 * Node sends only the first piece at once. The others wait until the event loop of the worker is free, so they are lost
 * if the worker is terminated while it is blocked.
 */
function redirectOutput(print: (stream: PrintedText['stream'], text: string) => void): void {
  for (const stream of ['stdout', 'stderr'] as const) {
    const decoder = new StringDecoder('utf8');
    const write: Writable['_write'] = (chunk, encoding, written) => {
      print(stream, decoder.write(typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk));
      written();
    };
    if (mustReplace) Object.defineProperty(process, stream, { value: new Writable({ write }) });
    // With `_writev`, several pieces at once would go past this function.
    else Object.assign(process[stream], { _write: write, _writev: undefined });
  }
  if (mustReplace) Object.assign(console, new Console(process.stdout, process.stderr));
}
