import type { OpenSource } from '../../base/contract/source.js';
import type { StreamId } from '../../base/contract/task.js';
import type { HoldingIterator } from '../../base/interop/held.js';
import type { Serializer } from '../../base/serialization/serializer.js';
import type { Dispatcher } from '../../dispatch/dispatcher.js';
import type { ResultConsumer, ResultSink, SinkEvents } from '../../results/result-sink.js';
import type { CheckedWorker } from '../../workers/check-worker.js';
import type { CheckedSolveOptions } from '../options/check-options.js';

/** The results of `iterate` or `transform`. */
export interface KeptResults extends AsyncIterableIterator<unknown>, HoldingIterator {
  return(): Promise<IteratorResult<unknown, undefined>>;
  /** Ends the iteration and delivers nothing more. Resolves once the scheduler is released. */
  leave(reason: unknown): Promise<void>;
}

/** A stream of tasks as its journal sees it. */
export interface KeptStream {
  /** The scheduler as it was given. Undefined if the tasks are written to a stream. */
  readonly scheduler: unknown;
  readonly open: OpenSource<unknown>;
  readonly options: CheckedSolveOptions<unknown, unknown>;
  /** The options of its pool. */
  readonly crew: {
    readonly worker: CheckedWorker;
    readonly serializer?: Serializer | undefined;
  };
}

/** Makes the sink for a consumer and the options of its stream. */
export type MakeSink = (
  target: ResultConsumer,
  options: CheckedSolveOptions<unknown, unknown>,
  events: SinkEvents,
) => ResultSink;

/** One run of a stream: its source and its sink, with a journal between them and the pool. */
export interface KeptRun {
  /** Called before the source is opened. */
  join(dispatcher: Dispatcher, feed: StreamId): void;
  readonly open: OpenSource<unknown>;
  sink(make: MakeSink, target: ResultConsumer, events: SinkEvents): ResultSink;
}

/**
 * A journal as the pool sees it. It stands between the pool and a stream: it passes over tasks that have their outcome,
 * and stores each outcome before the consumer gets it.
 */
export interface StreamJournal {
  /**
   * Checks that the stream can be kept, and returns what begins each of its runs.
   *
   * @throws OptionError: it cannot
   */
  follow(stream: KeptStream): () => KeptRun;
  /** Returns the iterator, or else the pair, in a form that learns when the streams behind it have written a result. */
  withPipes(results: KeptResults, pair?: TransformStream): object;
}
