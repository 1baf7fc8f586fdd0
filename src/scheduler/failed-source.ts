import type { Source, SourceSink } from '../base/contract/source.js';

/** A source that was never started. */
export const EMPTY_SOURCE: Source = { request() {}, close() {}, dropped: 0 };

/** Reports `error` to the sink and returns an empty source. */
export function failedSource(sink: SourceSink<never>, error: unknown): Source {
  sink.fail(error);
  return EMPTY_SOURCE;
}
