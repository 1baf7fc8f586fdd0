// Assembles the sinks between the dispatcher and the consumer of a stream.

import type { TimeSlicer } from '../platform/time-slicer.js';
import { OrderedSink } from './ordered-sink.js';
import { type ProcessingOptions, ProcessingSink } from './processing-sink.js';
import { PullBuffer, PushBuffer, type ResultBuffer } from './result-buffer.js';
import type { InContext, ResultConsumer, ResultSink, SinkEvents } from './sink.js';

/** Creates the kind of result buffer that a consumer expects. */
export const createBuffer = (
  { expects, consumer }: ResultConsumer,
  capacity: number,
  inContext: InContext,
  events: SinkEvents,
  slicer?: TimeSlicer,
): ResultBuffer =>
  expects === 'values'
    ? new PushBuffer(consumer, inContext, events, capacity, slicer)
    : new PullBuffer(consumer, inContext, events, capacity);

/**
 * Builds the path of the results of a stream. The steps in brackets exist only if an option needs them.
 *
 * dispatcher → [OrderedSink] → [ProcessingSink] → ResultBuffer → consumer
 */
export function createSink(
  buffer: ResultBuffer,
  options: ProcessingOptions,
  events: SinkEvents,
  slicer?: TimeSlicer,
): ResultSink {
  const handlesFailures = (options.deadLetters ?? options.onOutcome) !== undefined;
  const sink = handlesFailures || options.processResult ? new ProcessingSink(options, buffer, events, slicer) : buffer;
  return options.ordered ? new OrderedSink(sink, events, handlesFailures) : sink;
}
