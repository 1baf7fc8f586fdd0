import type { MakeTasks } from '../base/contract/thread-scheduler.js';
import type { Serializer } from '../base/serialization/serializer.js';
import { reading, refusal } from '../platform/option-rules.js';
import { checkWorkerUrl, isClass, suggestFactory, suggestUrl } from '../workers/check-worker.js';

/** What the scheduler of `fromThread` is started from. */
export type CheckedThread =
  | { readonly kind: 'url'; readonly url: URL }
  /** `create` makes the worker. Its return value is not checked here. */
  | { readonly kind: 'factory'; readonly create: () => unknown }
  /** Runs on this thread. */
  | { readonly kind: 'inline'; readonly tasks: MakeTasks<unknown, never>; readonly serializer: Serializer | undefined };

const OPTION = 'fromThread.worker';
const WANTED =
  "a URL such as new URL('./tasks.worker.js', import.meta.url), a function without parameters that makes a worker, or what exposeScheduler returned";

/**
 * Determines what `fromThread` was given to start.
 *
 * @param allowedProtocols - URL protocols from which this platform can start a worker
 * @throws OptionError: a URL with another protocol, a function with parameters, a running worker, or something else
 */
export function checkThread(worker: unknown, allowedProtocols: readonly string[]): CheckedThread {
  return reading(OPTION, worker, () => {
    if (typeof worker === 'string') throw refusal(OPTION, worker, suggestUrl(worker));
    if (typeof worker === 'function' && isClass(worker)) throw refusal(OPTION, worker, suggestFactory(worker));
    if (typeof worker === 'function' && worker.length === 0) {
      return { kind: 'factory', create: worker as () => unknown };
    }
    if (typeof worker !== 'object' || worker === null) throw refusal(OPTION, worker, WANTED);
    const url = checkWorkerUrl(OPTION, worker, allowedProtocols);
    if (url) return { kind: 'url', url };
    const { tasks, serializer, solve, postMessage } = worker as Record<string, unknown>;
    if (typeof tasks === 'function') return { kind: 'inline', tasks, serializer } as CheckedThread;
    if (typeof solve === 'function') throw refusal(OPTION, worker, 'what exposeScheduler returned, not exposeSolver');
    throw refusal(
      OPTION,
      worker,
      typeof postMessage === 'function' ? 'a function that makes the worker: () => new Worker(…)' : WANTED,
    );
  });
}
