import type { OpenSource } from '../../base/contract/source.js';
import type { ResultConsumer } from '../../results/make-sink.js';
import type { ResultSink, SinkEvents } from '../../results/result-sink.js';
import type { CheckedSolveOptions } from '../options/check-options.js';

/** A stream of tasks as its journal sees it. */
export interface KeptStream {
  /** The scheduler as it was given. Undefined if the tasks are written to a stream. */
  readonly scheduler: unknown;
  readonly open: OpenSource<unknown>;
  readonly options: CheckedSolveOptions<unknown, unknown>;
}

/** Makes the sink for a consumer and the options of its stream. */
export type MakeSink = (
  target: ResultConsumer,
  options: CheckedSolveOptions<unknown, unknown>,
  events: SinkEvents,
) => ResultSink;

/** One run of a stream: its source and its sink, with a journal between them and the pool. */
export interface KeptRun {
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
}
