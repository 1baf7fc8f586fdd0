import type { Outcome } from '../base/contract/outcome.js';
import { orderedSink } from './ordered-sink.js';
import { outcomeSink } from './outcome-sink.js';
import { type Processing, processingSink } from './processing-sink.js';
import { pullBuffer } from './pull-buffer.js';
import { PushOutput } from './push-output.js';
import type { Consumer, InContext, PullingConsumer, ResultSink, SinkEvents, ValueOutput } from './result-sink.js';
import { valueSink } from './value-sink.js';

/** The consumer of the results, and the form in which it wants them. */
export type ResultConsumer =
  | { readonly wanted: 'values'; readonly consumer: Consumer<unknown> }
  | { readonly wanted: 'outcomes'; readonly consumer: Consumer<Outcome<unknown, unknown>> }
  | { readonly wanted: 'pulled values'; readonly consumer: PullingConsumer };

/** Creates the sink for a consumer and the options of its stream. */
export function makeSink(
  target: ResultConsumer,
  options: Processing & { readonly resultCapacity: number },
  inContext: InContext,
  events: SinkEvents,
): ResultSink {
  const takesFailures = target.wanted === 'outcomes' || (options.deadLetters ?? options.onOutcome) !== undefined;
  const inOrder = (sink: ResultSink): ResultSink => (options.ordered ? orderedSink(sink, events, takesFailures) : sink);
  if (target.wanted === 'pulled values')
    return inOrder(valuesSink(pullBuffer(target.consumer, events, options.resultCapacity), options, inContext, events));
  const { outlet } = target.consumer;
  const inBatch: InContext = outlet ? (work) => inContext(() => outlet.batch(work)) : inContext;
  const output = new PushOutput(target.consumer, inBatch, events);
  return inOrder(
    target.wanted === 'outcomes' ? outcomeSink(output, inBatch) : valuesSink(output, options, inBatch, output.events),
  );
}

function valuesSink(output: ValueOutput, options: Processing, inContext: InContext, events: SinkEvents): ResultSink {
  const values = valueSink(output, inContext, events);
  const isProcessed = options.processResult ?? options.deadLetters ?? options.onOutcome;
  return isProcessed ? processingSink(options, values, output, inContext, events) : values;
}
