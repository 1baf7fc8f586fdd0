import { trace } from '@opentelemetry/api';
import { traced } from 'rearguard/otel';
import { exposeSolver } from 'rearguard/worker';
import { startTracing } from './start-tracing.ts';

// Each thread needs its own SDK. Give it the same exporter as on the main thread.
const provider = startTracing();
const tracer = trace.getTracer('words');

export default exposeSolver(
  traced((text: string) =>
    tracer.startActiveSpan('split', (span) => {
      const words = text.split(/\s+/).filter(Boolean).length;
      span.end();
      return { words, traceId: span.spanContext().traceId };
    }),
  ),
  // This flushes the last batch of spans, which would be lost with the thread.
  { teardown: () => provider.shutdown() },
);
