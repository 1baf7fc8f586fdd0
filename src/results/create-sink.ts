// Assembles the sinks between the dispatcher and the consumer of a stream.

import type { YieldPoints } from '../base/platform/time-slicer.js';
import { OrderedSink } from './ordered-sink.js';
import { ProcessingSink } from './processing-sink.js';
import type { ResultBuffer } from './result-buffer.js';
import type { ResultSink, SinkEvents } from './sink.js';
import { handlesFailures } from './sink.js';
import type { ProcessingOptions } from './sink-item.js';

/**
 * Builds the sinks through which the outcomes of a stream's tasks pass, and returns the first. The sinks in brackets
 * exist only if an option needs them: `OrderedSink` restores the order of the tasks, and `ProcessingSink` calls
 * `processResult`, `deadLetters` and `onOutcome`, and builds the values of `outcomes`.
 *
 * dispatcher → [OrderedSink] → [ProcessingSink] → ResultBuffer → consumer
 */
export function createSink(
  buffer: ResultBuffer,
  options: ProcessingOptions,
  events: SinkEvents,
  slicer?: YieldPoints,
): ResultSink {
  // Without one of these callbacks, the first failed task ends the stream at once, even if the stream is ordered.
  const hasCallbacks = handlesFailures(options) || options.processResult;
  const sink = hasCallbacks ? new ProcessingSink(options, buffer, events, slicer) : buffer;
  return options.ordered ? new OrderedSink(sink, events, handlesFailures(options)) : sink;
}
