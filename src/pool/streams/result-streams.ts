import { isObservable, type Subscriber, type TeardownLogic } from 'rxjs';
import { captureContext, warn } from '#platform';
import { PoolClosedError } from '../../base/errors/error-classes.js';
import { Downstream } from '../../pipeline/downstream.js';
import { EnclosingPipelines } from '../../pipeline/enclosing-pipelines.js';
import { Outlet } from '../../pipeline/outlet.js';
import { interruptionWarning } from '../../quorum/interruption.js';
import type { Consumer } from '../../results/result-sink.js';
import { fromWritableStream } from '../../scheduler/adapters/from-writable-stream.js';
import type { CheckedPoolOptions, TaskDefaults } from '../options/pool-option-rules.js';
import type { PoolEngine } from '../pool-engine.js';
import { defineStream, type StreamDefinition } from './definition.js';
import type { StreamOptions } from './middleware.js';
import { PausableObservable } from './pausable-observable.js';
import { ResultIterator } from './result-iterator.js';
import type { Destination, Ending, Stream } from './stream.js';

export type StreamPoolOptions = StreamDefinition['poolOptions'] &
  Pick<CheckedPoolOptions, 'stopTimeout' | 'taskDefaults'>;

/** The forms in which an open pool returns results. Each subscription, iteration or pair of web streams is one `Stream`. */
export class ResultStreams {
  readonly downstream: Downstream = new Downstream();
  private readonly enclosing = new EnclosingPipelines();
  private readonly pool: PoolEngine;
  private readonly poolOptions: StreamPoolOptions;

  constructor(pool: PoolEngine, poolOptions: StreamPoolOptions) {
    this.pool = pool;
    this.poolOptions = poolOptions;
  }

  /** Returns an Observable that a graceful shutdown completes. */
  observable<V>(wanted: 'values' | 'outcomes', scheduler: unknown, options: StreamOptions): PausableObservable<V> {
    const definition = this.define(scheduler, options);
    const results$ = new PausableObservable<V>((subscriber) => {
      const { closing } = this.pool.shutdown;
      if (closing) {
        const stop = {
          early: { ...closing, isWanted: true },
          timeout: this.poolOptions.stopTimeout,
          shared: [],
        } as const;
        const report = (isFirst: boolean) => reportUnstarted(closing.why, definition, isFirst);
        if (this.enclosing.interrupt(subscriber, stop, report)) return undefined;
      } else this.enclosing.accepted(subscriber);
      return this.subscribe(definition, subscriber, wanted, true);
    });
    if (wanted === 'values') results$[Symbol.asyncIterator] = () => this.iterator(scheduler, options);
    return results$;
  }

  /** Returns an Observable that errors unless it has emitted every result. */
  all<V>(scheduler: unknown, options: StreamOptions): PausableObservable<V> {
    const definition = this.define(scheduler, options);
    return new PausableObservable((subscriber) => this.subscribe(definition, subscriber, 'values', false));
  }

  iterator<V>(scheduler: unknown, options: StreamOptions): AsyncIterableIterator<V> {
    const definition = this.define(scheduler, options);
    return new ResultIterator<V>(
      (consumer, ended) =>
        this.open(definition, {
          wanted: 'pulled values',
          consumer,
          inContext: captureContext(),
          completesEarly: false,
          ended,
        }),
      this.pool.parts.slicer,
    );
  }

  /**
   * Returns a pair of web streams, which the first write or read starts. An error ends both of them, and if one is
   * aborted or cancelled, the other fails with the same reason.
   */
  transform<T, V>(options: StreamOptions): TransformStream<T, V> {
    const input = fromWritableStream<T>({
      begin: () => results.begin(),
      aborted: (reason) => results.cancel(reason),
    });
    // Web streams call each other, so the first write or read may come from any async context.
    const inContext = captureContext();
    const results: ResultIterator<V> = new ResultIterator((consumer, onEnd) => {
      const definition = this.define(undefined, options, input.open);
      const ended = (ending: Ending): void => {
        input.refuse(ending ? ending.error : new PoolClosedError('the pool is closed: it takes no more tasks'));
        onEnd(ending);
      };
      return this.open(definition, { wanted: 'pulled values', consumer, inContext, completesEarly: false, ended });
    }, this.pool.parts.slicer);
    const readable = new ReadableStream<V>(
      {
        async pull(controller) {
          const step = await results.next();
          if (step.done) controller.close();
          else controller.enqueue(step.value);
        },
        cancel(reason) {
          input.refuse(reason);
          return results.leave(reason);
        },
      },
      // Unread results stay in the result buffer, where they count against `resultCapacity`.
      { highWaterMark: 0 },
    );
    return { readable, writable: input.writable };
  }

  private define(scheduler: unknown, options: StreamOptions, open?: StreamDefinition['open']): StreamDefinition {
    const { worker } = this.poolOptions;
    if (worker.kind === 'external') worker.checkOptions(options);
    return defineStream(scheduler, withDefaults(options, this.poolOptions.taskDefaults), this.poolOptions, open);
  }

  private subscribe(
    definition: StreamDefinition,
    subscriber: Subscriber<unknown>,
    wanted: 'values' | 'outcomes',
    completesEarly: boolean,
  ): TeardownLogic {
    const rejection = this.pool.shutdown.rejection();
    if (rejection) return subscriber.error(rejection.error);
    const inContext = captureContext();
    let hasEnded = false;
    const ended = (ending: Ending): void => {
      hasEnded = true;
      const notify = () => (ending ? subscriber.error(ending.error) : subscriber.complete());
      this.downstream.follow([subscriber], () => inContext(notify));
    };
    const consumer = new PausableSubscriber(subscriber);
    const stream = this.open(definition, { wanted, consumer, inContext, completesEarly, ended });
    return () => {
      if (!hasEnded) stream?.abandon(new DOMException('the subscriber left', 'AbortError'));
    };
  }

  private open(definition: StreamDefinition, destination: Destination): Stream | undefined {
    const rejection = this.pool.shutdown.rejection();
    if (!rejection) return this.pool.parts.streams.open(definition, destination);
    destination.ended(rejection);
    return undefined;
  }
}

class PausableSubscriber implements Consumer<unknown> {
  readonly outlet = new Outlet();
  private readonly subscriber: Subscriber<unknown>;

  constructor(subscriber: Subscriber<unknown>) {
    this.subscriber = subscriber;
    this.outlet.connect(subscriber);
  }

  get closed(): boolean {
    return this.subscriber.closed;
  }

  next(value: unknown): void {
    this.subscriber.next(value);
  }
}

/** Reports a stream that a shutdown has kept from starting, with the tasks that its scheduler gives synchronously. */
function reportUnstarted(why: string, { scheduler, options }: StreamDefinition, shouldWarn: boolean): void {
  const { onInterrupted } = options;
  const cancelledTasks: unknown[] = Array.isArray(scheduler) ? [...scheduler] : [];
  if (onInterrupted && isObservable(scheduler))
    scheduler.subscribe({ next: (task) => cancelledTasks.push(task), error: () => undefined }).unsubscribe();
  const reason = new PoolClosedError(`${why} before this stream was started`, { cancelledTasks });
  if (onInterrupted) onInterrupted(reason);
  else if (shouldWarn) warn(interruptionWarning(reason));
}

function withDefaults(options: StreamOptions, defaults: TaskDefaults | undefined): StreamOptions {
  const { timeout = defaults?.timeout, retry = defaults?.retry } = options;
  return {
    ...options,
    retry,
    timeout: typeof timeout === 'function' ? (task) => timeout(task) ?? defaults?.timeout : timeout,
  };
}
