import type { InContext, ResultSink, SinkEvents, ValueOutput } from './result-sink.js';

/** Emits results as bare values, as they come. A failed task ends the stream. */
export function valueSink(output: ValueOutput, inContext: InContext, events: SinkEvents): ResultSink {
  let muted = false;
  const emit = (values: readonly unknown[]): number => {
    let taken = 0;
    inContext(() => {
      // The consumer may leave between two values of a batch.
      for (let at = 0; at < values.length && !muted && !output.closed; at++) taken += output.emit(values[at]);
    });
    return muted || output.closed ? values.length : taken;
  };
  return {
    timed: false,
    deliver: (_worker, _tasks, values) => emit(values),
    parts: (_worker, _task, values) => emit(values),
    ended: () => undefined,
    fail(_task, last) {
      if (!muted) events.failed(last.error);
    },
    cancel: () => undefined,
    over: () => events.drained(),
    mute() {
      muted = true;
    },
  };
}
