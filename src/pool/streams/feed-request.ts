import { isObservable } from 'rxjs';
import { inlineScheduler } from '#inline';
import type { Scheduler } from '../../base/contract/scheduler.js';
import type { OpenSource } from '../../base/contract/source.js';
import { isThenable } from '../../base/interop/is-thenable.js';
import { markTasks } from '../../base/task-marks.js';
import { retryAfter } from '../../dispatch/retry-policy.js';
import { fairClock, rxjsClock } from '../../platform/clocks.js';
import { refusal } from '../../platform/option-rules.js';
import { createSink } from '../../results/create-sink.js';
import type { InContext, ResultConsumer } from '../../results/result-sink.js';
import type { StartScheduler } from '../../scheduler/adapters/from-thread.js';
import { fromWritableStream } from '../../scheduler/adapters/from-writable-stream.js';
import { sourceOf } from '../../scheduler/open-scheduler.js';
import { isDropping } from '../../scheduler/overflow-buffer.js';
import { sourceInContext } from '../../scheduler/source-lifecycle.js';
import { schedulerThread } from '../../workers/link/thread/scheduler-thread.js';
import type { CheckedSolveOptions } from '../options/check-options.js';
import { keyRulesOf } from '../options/key-option-rules.js';
import type { Ending, FeedRequest } from '../pool-types.js';
import type { KeptStream, MakeSink, StreamJournal } from './stream-journal.js';

/** Starts the scheduler of a `fromThread`, in a thread or inline. */
const startScheduler: StartScheduler = (thread, data, sourceOptions, events) =>
  thread.kind === 'inline'
    ? inlineScheduler({ ...sourceOptions, ...thread, data, clock: rxjsClock }, events)
    : schedulerThread({ ...sourceOptions, source: thread, data, clock: fairClock }, events);

/** On a scheduler that has its own source, as what `pullFrom` returns. A pool reads that itself, so that a drain loses nothing. */
export const SOURCE: unique symbol = Symbol('source');

/** Where the results of a stream go, and in which form. */
export type Destination = ResultConsumer & {
  readonly inContext: InContext;
  readonly isMission: boolean;
  ended(ending: Ending): void;
};

/**
 * Prepares a stream of tasks, which can be run as often as its scheduler can be started.
 *
 * @param crew - the options of the pool, with its worker
 * @throws OptionError: `scheduler` is not a scheduler.
 */
export function streamOf<T, R>(
  scheduler: Scheduler<T>,
  options: CheckedSolveOptions<T, R>,
  crew: object = options,
): (to: Destination) => FeedRequest {
  return streamFrom(sourceFor<T>(scheduler, options.overflow), options, crew, scheduler);
}

/**
 * Returns the function that opens a scheduler as a source.
 *
 * @throws OptionError: `scheduler` is not a scheduler.
 */
export function sourceFor<T>(
  scheduler: Scheduler<T>,
  overflow: CheckedSolveOptions<T, unknown>['overflow'],
): OpenSource<T> {
  const own = (scheduler as { [SOURCE]?: OpenSource<T> } | undefined)?.[SOURCE];
  // An overflow strategy applies to what an Observable emits, so it has to be subscribed to.
  if (own && !(isDropping(overflow) && isObservable(scheduler))) return own;
  return sourceOf<T>(scheduler, overflow, startScheduler).open;
}

/** Returns what follows the results of a stream. The source of a queue on a server does so as a journal does. */
export function journalOf({ journal }: { readonly journal?: unknown }, open?: object): StreamJournal | undefined {
  return (journal ?? (open && 'follow' in open ? open : undefined)) as StreamJournal | undefined;
}

/** Like `streamOf`, for a source instead of a scheduler. */
export function streamFrom<T, R>(
  open: OpenSource<T>,
  options: CheckedSolveOptions<T, R>,
  crew?: object,
  scheduler?: Scheduler<T>,
): (to: Destination) => FeedRequest {
  const { resultCapacity, maxAttempts, timeout, retry, rerun, transferTask, signal, ordered, key, priority, total } =
    options;
  const { onProgress, onDropped, payload } = options;
  const timeoutOf = typeof timeout === 'function' ? timeout : undefined;
  // An outcome holds one value, so a task may have only one result. So may a message of a broker in a journal.
  const takesOneResult =
    (options.onOutcome && !options.processResult) || (options.journal && (options.onOutcome ?? payload));
  const queue = { ranked: priority !== undefined, ordered, keyRules: key && keyRulesOf(options) };
  const marks = markTasks<T>({ key, priority, timeout: timeoutOf, transferTask });
  const stream = { scheduler, open, options, crew } as unknown as KeptStream;
  const begin = journalOf(options, open)?.follow(stream);
  return ({ inContext, isMission, ended, ...consumer }) => {
    const kept = begin?.();
    return {
      open: sourceInContext(kept?.open ?? stream.open, inContext),
      kept,
      inContext,
      solver: options.solver,
      queue,
      marks: marks && ((values) => callInContext(inContext, () => marks(values as T[]))),
      payload: undefined,
      ...(payload && payloadRules((value) => callInContext(inContext, () => payload(value as T)))),
      outlet: consumer.wanted === 'pulled values' ? undefined : consumer.consumer.outlet,
      reader: consumer.wanted === 'pulled values' ? consumer.consumer : undefined,
      resultCapacity,
      resultBytes: options.resultBytes,
      total,
      maxAttempts,
      timeout: typeof timeout === 'number' ? timeout : undefined,
      retainsTasks:
        ordered || consumer.wanted === 'outcomes' || (options.processResult ?? options.onOutcome) !== undefined,
      // What is written to `transform()` does not come from a broker that this stream could slow down.
      ackConcurrency: scheduler && (options.onOutcome ?? payload) ? options.processConcurrency : undefined,
      progress: onProgress && ((value, task) => inContext(() => onProgress(value, task as T))),
      rerun: consumer.wanted === 'outcomes' || takesOneResult ? undefined : rerun,
      retryAfter: (task, thrown) => callInContext(inContext, () => retryAfter(retry, task, thrown)),
      reportsOutcomes: options.onOutcome !== undefined,
      keepsFailures: (options.journal ?? options.deadLetters ?? options.onOutcome) !== undefined,
      dropped:
        onDropped &&
        ((tasks) =>
          inContext(() => {
            for (const task of tasks) onDropped(task as T);
          })),
      onInterrupted: options.onInterrupted,
      signal,
      isMission,
      sink(events) {
        const make: MakeSink = (target, options, events) => createSink(target, options, inContext, events);
        return kept?.sink(make, consumer, events) ?? make(consumer, stream.options, events);
      },
      ended,
    };
  };
}

function payloadRules(given: (value: unknown) => unknown): Pick<FeedRequest, 'payload'> {
  const payload = (value: unknown): unknown => {
    const part = given(value);
    if (!isThenable(part)) return part;
    part.then(undefined, () => undefined);
    throw refusal('payload', given, 'a function that returns no promise: await in the scheduler or in the solver');
  };
  return { payload };
}

export function callInContext<A>(inContext: InContext, read: () => A): A {
  let answer: A | undefined;
  inContext(() => {
    answer = read();
  });
  return answer as A;
}

/** Creates a source of tasks that are written to a `WritableStream`. */
export const writtenStream: typeof fromWritableStream = fromWritableStream;
