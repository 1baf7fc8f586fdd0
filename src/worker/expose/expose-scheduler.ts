import { unpack } from '#codec';
import { DEVELOPMENT } from '#development';
import { later, now } from '#worker-platform';
import type { SchedulerDownFrame } from '../../base/protocol/scheduler-frames.js';
import { forwardedWarning } from '../../base/serialization/clone-warning.js';
import type { Serializer } from '../../base/serialization/serializer.js';
import type { SchedulerModule, TaskFactory } from '../../base/types/thread-scheduler.js';
import type { WorkerChannel } from '../../platform/platform-types.js';
import { checkHooks, serializerOf } from '../hooks.js';
import { SchedulerRuntime } from '../scheduler/scheduler-runtime.js';
import { exposeRole, requireFunction } from './expose-role.js';

/**
 * Exposes a scheduler (a task source, not an RxJS scheduler) that runs in a dedicated thread. Each run that uses
 * `fromThread(…)` with this file starts a thread and pulls its tasks from `tasks`. Call this function at the top level
 * of the file, before the first `await`.
 *
 * ```marbles
 * The thread produces tasks on demand
 *
 * its thread  (ab)--c--d--e--|
 * worker 1    a=====b==c==d==e==----
 * pool$       ------A--B--C--D--(E|)
 * ```
 *
 * The file may also call `exposeSolver`, in which case each thread takes one of the two roles. If an imported file also
 * calls `exposeScheduler`, the call in the thread's entry file takes precedence.
 *
 * **Backpressure** The pool pulls only as many tasks as it has capacity for. Tasks are sent in batches.
 *
 * **Cancellation** When the run needs no more tasks, the signal passed as the second argument of `tasks` is aborted.
 * Forward it to any operation that the scheduler awaits. The iterator's `return()` (the `finally` of a generator) is
 * called once and awaited. Then the thread ends. Cancellation is detected between tasks, at least every few
 * milliseconds. It cannot interrupt a call to `next()`.
 *
 * @typeParam T - the task: any value that can be cloned, or a value given to `transfer`.
 * @typeParam D - the data that `tasks` receives.
 * @param tasks - produces the tasks. It is called once for each run, in a new thread, with a copy of the `data` of
 *   `fromThread`. If it or its iterator throws, the run ends with a `SourceError` after all tasks sent before are
 *   finished.
 * @param options - `serializer` must match the pool's serializer, if it has one. Otherwise the run errors with an
 *   `OptionError`.
 * @returns the scheduler as a value. Export it, so that `WorkerOf<typeof import('./tasks.worker.js')>` can infer the
 *   types, and so that a test can pass it to `fromThread` instead of the URL, to run it without a thread.
 *
 * @throws TypeError: `tasks` is not a function, or `options` has something other than a serializer. Error: it was
 *   called too late, as with `exposeSolver`.
 *
 * On the main thread, and in a thread that no run started (of a test runner, for example), this function only returns
 * the scheduler.
 *
 * @example
 * {@includeCode ../../../docs/snippets/guides/notes.worker.ts}
 */
export function exposeScheduler<T, D = unknown>(
  tasks: TaskFactory<T, D>,
  options: { readonly serializer?: Serializer | undefined } = {},
): SchedulerModule<T, D> {
  requireFunction('exposeScheduler', tasks);
  checkHooks(options, ['serializer']);
  const module = { tasks, serializer: serializerOf(options) };
  exposeRole('schedule', (channel, data, checks) => begin(module, channel, unpack(data), checks), exposeScheduler);
  return module;
}

function begin(
  { tasks, serializer }: SchedulerModule<unknown, never>,
  channel: WorkerChannel,
  data: unknown,
  reportsCloneLoss: boolean,
): void {
  channel.listen((frame) => runtime.receive(frame as SchedulerDownFrame));
  const runtime = new SchedulerRuntime(tasks, data, {
    post: channel.post,
    cloneWarning: DEVELOPMENT && reportsCloneLoss ? forwardedWarning(channel.post) : undefined,
    serializer,
    now,
    later,
    leave: channel.leave,
    exit: channel.exit,
  });
  runtime.start();
}
