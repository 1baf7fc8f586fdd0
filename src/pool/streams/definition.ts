import { isObservable } from 'rxjs';
import { isThenable } from '../../base/interop/is-thenable.js';
import { markTasks } from '../../base/task-attributes.js';
import type { Scheduler } from '../../base/types/scheduler.js';
import type { OpenSource, Overflow, Source } from '../../base/types/source.js';
import type { StreamId } from '../../base/types/task.js';
import { retryAfter } from '../../dispatch/retry-policy.js';
import type { StreamConfig, StreamHandlers } from '../../dispatch/types.js';
import { refusal } from '../../platform/option-rules.js';
import type { InContext } from '../../results/result-sink.js';
import { sourceOf } from '../../scheduler/open-scheduler.js';
import { isDropping } from '../../scheduler/overflow-buffer.js';
import { keyRulesOf } from '../options/key-option-rules.js';
import type { CreateSession, StreamInfo, StreamMiddleware, StreamOptions } from './middleware.js';

/** A scheduler with its options. Like a cold Observable, it can be run once for each subscription. */
export interface StreamDefinition extends StreamInfo {
  readonly createSession: CreateSession | undefined;
}

/** @throws OptionError: `scheduler` is not a scheduler, or the journal does not support the stream. */
export function defineStream(
  given: unknown,
  options: StreamOptions,
  poolOptions: StreamDefinition['poolOptions'],
): StreamDefinition {
  const scheduler = schedulerOf(given);
  const open = sourceFor(scheduler, options.overflow);
  const middleware = (options.journal ?? ('wrapStream' in open ? open : undefined)) as StreamMiddleware | undefined;
  const stream = { scheduler, open, options, poolOptions };
  return { ...stream, createSession: middleware?.wrapStream(stream) };
}

/** Holds the argument of `pullFrom(…)`. A pool that follows directly uses it as its own scheduler. */
export const SCHEDULER: unique symbol = Symbol('scheduler');

const schedulerOf = (given: unknown): Scheduler<unknown> =>
  ((given as { [SCHEDULER]?: unknown } | undefined)?.[SCHEDULER] ?? given) as Scheduler<unknown>;

/** Holds the source of a scheduler such as `pullFrom(…)`. The pool reads it directly, so that a drain loses nothing. */
export const SOURCE: unique symbol = Symbol('source');

/**
 * Returns the function that opens a scheduler as a source.
 *
 * @throws OptionError: `scheduler` is not a scheduler.
 */
export function sourceFor<T>(scheduler: Scheduler<T>, overflow: Overflow | undefined): OpenSource<T> {
  const own = (scheduler as { [SOURCE]?: OpenSource<T> } | undefined)?.[SOURCE];
  // An overflow strategy applies to what an Observable emits, so it has to be subscribed to.
  if (own && !(isDropping(overflow) && isObservable(scheduler))) return own;
  return sourceOf<T>(scheduler, overflow).open;
}

/** Derives the dispatcher's settings for a stream whose source is open. */
export function dispatchConfig(id: StreamId, { options }: StreamDefinition, { upstream }: Source): StreamConfig {
  const { ordered, priority, timeout, processResult, onOutcome } = options;
  const isFromBroker = (onOutcome ?? options.payload) !== undefined;
  // An outcome holds only one value, and so does a journal's record of a broker's message.
  const takesOneResult = (onOutcome && !processResult) || (options.journal && isFromBroker);
  return {
    id,
    kind: 'stream',
    solver: options.solver,
    queue: { ranked: priority !== undefined, ordered, keyRules: options.key && keyRulesOf(options) },
    queueCapacity: upstream?.queueLimit || undefined,
    isLossy: upstream?.isLossy && !priority,
    retainsTasks: ordered || (processResult ?? onOutcome) !== undefined,
    ackConcurrency: isFromBroker ? options.processConcurrency : undefined,
    resultCapacity: options.resultCapacity,
    resultBytes: options.resultBytes,
    maxCrashes: options.maxCrashes,
    timeout: typeof timeout === 'number' ? timeout : undefined,
    rerun: takesOneResult ? undefined : options.rerun,
  };
}

/** Binds the options that are called for each task to the async context of the consumer. */
export function taskCallbacks(
  { key, priority, timeout, transferList, payload, retry, onProgress }: StreamOptions,
  inContext: InContext,
): Required<Pick<StreamHandlers, 'marks' | 'payload' | 'retryAfter' | 'progress'>> {
  const marks = markTasks({
    key,
    priority,
    transferList,
    timeout: typeof timeout === 'function' ? timeout : undefined,
  });
  return {
    marks: marks && ((values) => inContext(() => marks(values))),
    payload: payload && ((value) => inContext(() => readPayload(payload, value))),
    retryAfter: (task, thrown) => retry && inContext(() => retryAfter(retry, task, thrown)),
    progress: onProgress && ((task, value) => inContext(() => onProgress(value, task.value))),
  };
}

function readPayload(payload: (value: unknown) => unknown, value: unknown): unknown {
  const part = payload(value);
  if (!isThenable(part)) return part;
  part.then(undefined, () => undefined);
  throw refusal('payload', payload, 'a function that returns no promise: await in the scheduler or in the solver');
}
