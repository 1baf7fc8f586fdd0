// Opens a stream on a long-lived pool for each subscription to `solveWith(pool)`.

import type { Subscriber, TeardownLogic } from 'rxjs';
import { captureContext } from '#platform';
import { createDownstream, type Downstream } from '../backpressure/downstream.js';
import { Outlet } from '../backpressure/outlet.js';
import { type Ending, PausableObservable, ResultIterator } from '../operators/pausable-observable.js';
import type { CheckedPoolOptions, TaskDefaults } from '../options/schema.js';
import type { PoolEngine } from '../pool/engine.js';
import type { Consumer } from '../results/sink.js';
import type { StreamOptions } from './middleware.js';
import { rejectStream } from './rejected-stream.js';
import { type Destination, Stream } from './stream.js';
import { defineStream, type StreamDefinition } from './stream-definition.js';

const streamsByPool = /* @__PURE__ */ new WeakMap<PoolEngine, ResultStreams>();

/** Returns the streams of a `Pool`. They are not a field of it, so a page that only makes calls does without them. */
export function streamsOf({ core, streamOptions }: StreamOwner): ResultStreams {
  const streams = streamsByPool.get(core) ?? new ResultStreams(core, streamOptions);
  streamsByPool.set(core, streams);
  return streams;
}

interface StreamOwner {
  readonly core: PoolEngine;
  readonly streamOptions: StreamPoolOptions;
}

/** The results of `solveWith` on a pool from `createPool`. Each subscription or iteration is one `Stream`. */
export class ResultStreams {
  readonly downstream: Downstream = createDownstream();
  private readonly pool: PoolEngine;
  private readonly poolOptions: StreamPoolOptions;

  constructor(pool: PoolEngine, poolOptions: StreamPoolOptions) {
    this.pool = pool;
    this.poolOptions = poolOptions;
  }

  /** Returns an Observable that a graceful shutdown completes. */
  observable<V>(scheduler: unknown, options: StreamOptions): PausableObservable<V> {
    const definition = this.define(scheduler, options);
    const results$ = new PausableObservable<V>(scheduler, (subscriber) => this.subscribe(definition, subscriber));
    results$[Symbol.asyncIterator] = () => this.iterator(definition);
    return results$;
  }

  /** A loop that follows directly reads the result buffer, which outlives the pool, so it may await `close()`. */
  private iterator<V>(definition: StreamDefinition): AsyncIterableIterator<V> {
    return new ResultIterator<V>(
      (consumer, ended) =>
        this.open(definition, {
          expects: 'pulled values',
          consumer,
          inContext: captureContext(),
          ended,
        }),
      this.pool.parts.slicer,
    );
  }

  private define(scheduler: unknown, options: StreamOptions): StreamDefinition {
    const { worker } = this.poolOptions;
    if (worker.kind === 'external') worker.checkOptions(options);
    return defineStream(scheduler, withDefaults(options, this.poolOptions.taskDefaults), this.poolOptions);
  }

  private subscribe(definition: StreamDefinition, subscriber: Subscriber<unknown>): TeardownLogic {
    const rejection = this.pool.shutdown.rejection();
    if (rejection) return rejectStream(definition, rejection.error).subscribe(subscriber);
    const { parts } = this.pool;
    const inContext = captureContext();
    let hasEnded = false;
    const ended = (ending: Ending): void => {
      hasEnded = true;
      const notify = () => (ending ? subscriber.error(ending.error) : subscriber.complete());
      this.downstream.follow([subscriber], () => inContext(notify));
    };
    const consumer = new PausableSubscriber(subscriber);
    const stream = parts.streams.open(new Stream(definition, { expects: 'values', consumer, inContext, ended }, parts));
    return () => {
      if (!hasEnded) stream.abandon(new DOMException('the subscriber unsubscribed', 'AbortError'));
    };
  }

  private open(definition: StreamDefinition, destination: Destination): Stream | undefined {
    const { parts, shutdown } = this.pool;
    const rejection = shutdown.rejection();
    if (!rejection) return parts.streams.open(new Stream(definition, destination, parts));
    destination.ended(rejection);
    return undefined;
  }
}

export type StreamPoolOptions = StreamDefinition['poolOptions'] &
  Pick<CheckedPoolOptions, 'stopTimeout' | 'taskDefaults'>;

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

function withDefaults(options: StreamOptions, defaults: TaskDefaults | undefined): StreamOptions {
  const { timeout = defaults?.timeout, retry = defaults?.retry } = options;
  return {
    ...options,
    retry,
    timeout: typeof timeout === 'function' ? (task) => timeout(task) ?? defaults?.timeout : timeout,
  };
}
