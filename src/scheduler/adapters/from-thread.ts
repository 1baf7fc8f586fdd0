import { workerProtocols } from '#platform';
import type { OpenSource, SourceStartOptions } from '../../base/contract/source.js';
import type {
  DataArgument,
  SchedulerModule,
  ThreadInput,
  ThreadScheduler,
} from '../../base/contract/thread-scheduler.js';
import { SourceError } from '../../base/errors/error-classes.js';
import { cloneOption } from '../../base/serialization/clone-option.js';
import { describeLoss, warningOf } from '../../base/serialization/clone-warning.js';
import { findCloneLoss } from '../../base/serialization/find-clone-loss.js';
import { DEFAULT_TIMEOUTS } from '../../platform/default-timeouts.js';
import type { SchedulerThread, SchedulerThreadEvents } from '../../workers/link/scheduler-link.js';
import { type CheckedThread, checkThread } from '../check-scheduler-thread.js';
import { failedSource } from '../failed-source.js';
import { ThreadSource } from '../thread-source.js';

/** Starts a scheduler thread. Never calls `events` before it has returned. */
export type StartScheduler = (
  thread: CheckedThread,
  data: unknown,
  sourceOptions: SourceStartOptions,
  events: SchedulerThreadEvents,
) => SchedulerThread;

/**
 * Runs a scheduler in a thread of its own. Use it for a scheduler that takes much computing time and would block your
 * thread.
 *
 * ```marbles
 * The thread makes a task when there is room
 *
 * its thread  (ab)--c--d--e--|
 * worker 1    a=====b==c==d==e==----
 * pool$       ------A--B--C--D--(E|)
 * ```
 *
 * **Backpressure** The scheduler is asked for no more tasks than there is room for, like an iterable on your thread.
 * Tasks are cloned and sent in batches.
 *
 * **Cancellation** When the run needs no more tasks, the signal of `tasks` is aborted. The iterator's `return()` is
 * called once and awaited, then the thread ends. If this takes longer than the pool's `stopTimeout`, the thread is
 * terminated, with a warning. A drain finishes the tasks that the thread has taken; otherwise they go to `onDropped`.
 * The run ends only after the thread has ended.
 *
 * **Errors** The run ends with a `SourceError` that has the original error as its `cause`, after the tasks that were
 * received before are finished. This happens if
 * - `tasks` or its iterator throws,
 * - a task cannot be cloned, or the serializer throws,
 * - the pool has `checkClones: true` and cloning changes `data` or a task,
 * - the thread cannot be started or is not ready within the pool's `startTimeout`,
 * - the thread is lost: it exits, has an uncaught error or runs out of memory.
 *
 * @typeParam T - task. Like `D`, it is inferred: give the worker its types with `WorkerOf`.
 * @typeParam D - data.
 * @param worker - the URL of a file that calls `exposeScheduler`: `new URL('./tasks.worker.js', import.meta.url)`. With
 * bundlers, or if the thread needs options of its own, a function without parameters that starts it: `() => new
 * Worker(new URL('./tasks.worker.js', import.meta.url), { type: 'module' })`. For tests, what `exposeScheduler` returned:
 * it runs on the current thread, and tasks and data are cloned all the same.
 * @param data - the argument for `tasks`; any value that can be cloned. No serializer gets it.
 * @returns a scheduler that can be used for several runs: each run starts a new thread. In the quorum it is `starting`
 * until the thread is ready, `busy` while it owes tasks, `idle` while no tasks are requested, `stopping` until its
 * thread has ended, then `stopped`. If the thread dies, it is `lost`.
 * @throws OptionError: `worker` is none of the above, or `data` cannot be cloned.
 * @example
 * {@includeCode ../../../docs/snippets/guides/notes.ts}
 */
export function fromThread<T, D = unknown>(
  worker: ThreadInput<T, D> | SchedulerModule<T, D>,
  ...data: DataArgument<NoInfer<D>>
): ThreadScheduler<T> {
  checkThread(worker, workerProtocols);
  const scheduler = { fromThread: worker, data: cloneOption('fromThread.data', data[0], {}) };
  const fault = findCloneLoss(data[0]);
  if (fault) dataLosses.set(scheduler, describeLoss('fromThread.data', fault));
  return scheduler;
}

/** What cloning changed in a scheduler's `data`. It is reported when a run starts, because `checkClones` is a pool option. */
const dataLosses = new WeakMap<object, string>();

/** Opens a scheduler made by `fromThread`. */
export function openThread<T>(scheduler: ThreadScheduler<T>, start: StartScheduler | undefined): OpenSource<T> {
  const { fromThread: worker, data } = scheduler;
  const loss = dataLosses.get(scheduler);
  const thread = checkThread(worker, workerProtocols);
  return (sink, sourceOptions) => {
    if (loss && sourceOptions?.checkClones === true)
      return failedSource(sink, new SourceError(`${loss} (checkClones): send plain data`));
    if (loss) warningOf(sourceOptions?.checkClones)?.report(loss);
    return start
      ? new ThreadSource(
          sink,
          (events) => start(thread, data, { ...DEFAULT_TIMEOUTS, ...sourceOptions }, events),
          sourceOptions,
        )
      : failedSource(sink, new SourceError('nobody can start a thread for this scheduler'));
  };
}
