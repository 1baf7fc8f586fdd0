import type { InteropObservable, Observable } from 'rxjs';
import type { DemandScheduler, ReadableStreamLike, Scheduler } from '../base/contract/scheduler.js';
import type { OpenSource, Overflow, SourceStartOptions } from '../base/contract/source.js';
import type { ThreadScheduler } from '../base/contract/thread-scheduler.js';
import { OptionError, SourceError } from '../base/errors/error-classes.js';
import { fromAsyncIterable } from './adapters/from-async-iterable.js';
import { openDemand } from './adapters/from-demand.js';
import { fromIterable } from './adapters/from-iterable.js';
import { fromNodeReadable, type NodeReadable } from './adapters/from-node-readable.js';
import { fromObservable } from './adapters/from-observable.js';
import { fromReadableStream } from './adapters/from-readable-stream.js';
import { openThread, type StartScheduler } from './adapters/from-thread.js';
import { describeGiven, isPushed, kindOf, WANTED } from './detect-scheduler.js';
import { EMPTY_SOURCE, failedSource } from './failed-source.js';

/** A valid scheduler, ready to be opened. */
export interface SchedulerSource<T> {
  /**
   * Starts the scheduler. May be called again for another run: a scheduler that can be read only once then fails with a
   * `SourceError`. If the scheduler ends or fails at once, the sink is told before this returns.
   */
  readonly open: OpenSource<T>;
}

/**
 * Determines how to open a scheduler. Nothing is started or consumed.
 *
 * If the scheduler is a function, it is called at each opening. If it throws or does not return a scheduler, the source
 * fails.
 *
 * @param overflow - for Observables and `fromDemand`; default: an error at 256 MiB
 * @param start - starts the thread for `fromThread`
 * @throws OptionError: not a scheduler
 */
export function sourceOf<T>(scheduler: Scheduler<T>, overflow?: Overflow, start?: StartScheduler): SchedulerSource<T> {
  const openerOf = (given: unknown): OpenSource<T> | undefined => opener<T>(given, overflow, start);
  if (typeof scheduler === 'function') return { open: fromFunction(scheduler, openerOf) };
  const open = openerOf(scheduler);
  if (open !== undefined) return { open };
  throw new OptionError(
    'scheduler',
    scheduler,
    `scheduler must be ${WANTED}, or a function that returns one of these: got ${describeGiven(scheduler)}`,
  );
}

function fromFunction<T>(
  make: (...given: never[]) => unknown,
  openerOf: (given: unknown) => OpenSource<T> | undefined,
): OpenSource<T> {
  return (sink, sourceOptions, from) => {
    let given: unknown;
    let open: OpenSource<T> | undefined;
    let isClosed = false;
    sink.opening?.({
      close() {
        isClosed = true;
      },
    });
    try {
      // In `rows(pageSize = 100)` the parameter means something else.
      const position = from === undefined && make.length === 0 ? [] : [from ?? 0];
      given = Reflect.apply(
        make,
        undefined,
        make.length > 1 ? [...position, sourceOptions?.stage?.stopSignal] : position,
      );
      open = openerOf(given);
    } catch (error) {
      return failedSource(sink, error);
    }
    // The function itself ended the run. A scheduler that starts when it is opened is not opened; any other is opened,
    // so that it can be closed.
    if (isClosed && isPushed(given)) return EMPTY_SOURCE;
    if (open !== undefined) return open(sink, from === undefined ? sourceOptions : withoutDrops(sourceOptions));
    return failedSource(
      sink,
      new SourceError(`the scheduler function must return ${WANTED}: it returned ${describeGiven(given)}`),
    );
  };
}

/** A run that can resume makes its tasks again, so none of them is lost. */
function withoutDrops(sourceOptions: Partial<SourceStartOptions> = {}): Partial<SourceStartOptions> {
  const { stage: own } = sourceOptions;
  const stage = own && {
    outlet: own.outlet,
    takesBatches: true,
    cancel: (reason: unknown) => own.cancel(reason),
    releaseFailed: (error: unknown) => own.releaseFailed?.(error) ?? false,
  };
  return { ...sourceOptions, stage };
}

function opener<T>(
  given: unknown,
  overflow: Overflow | undefined,
  start: StartScheduler | undefined,
): OpenSource<T> | undefined {
  switch (kindOf(given)) {
    case 'observable':
      return fromObservable(given as Observable<T> | InteropObservable<T>, overflow);
    case 'demand':
      return openDemand(given as DemandScheduler<T>, overflow);
    case 'thread':
      return openThread(given as ThreadScheduler<T>, start);
    case 'readable stream':
      return fromReadableStream(given as ReadableStreamLike<T>);
    case 'node readable':
      return fromNodeReadable(given as NodeReadable<T>);
    case 'async iterable':
      return fromAsyncIterable(given as AsyncIterable<T>);
    case 'iterable':
      return (sink, sourceOptions) => fromIterable(given as Iterable<T>, sourceOptions?.eventLoop)(sink, sourceOptions);
    case undefined:
      return undefined;
  }
}
