// The base of the sinks that stand in front of another one.

import type { ResultSink, SinkEvents } from './sink.js';

/** Passes on to `inner` what no wrapper has to change. */
export abstract class WrappingSink implements Pick<ResultSink, 'timed' | 'finish' | 'drop' | 'stopWaiting'> {
  readonly timed: boolean;
  protected readonly inner: ResultSink;
  protected readonly events: SinkEvents;

  constructor(inner: ResultSink, events: SinkEvents) {
    this.timed = inner.timed;
    this.inner = inner;
    this.events = events;
  }

  finish(done: () => void): void {
    this.inner.finish(done);
  }

  drop(values: readonly unknown[], reason: unknown): void {
    this.inner.drop?.(values, reason);
  }

  stopWaiting(reason: unknown): void {
    this.inner.stopWaiting?.(reason);
  }
}
