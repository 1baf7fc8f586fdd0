import { trace } from '@opentelemetry/api';
import { NodeTracerProvider } from '@opentelemetry/sdk-trace-node';
import { traced } from 'rearguard/otel';
import { exposeSolver } from 'rearguard/worker';

// Each thread needs its own SDK. Give it the same exporter as on the main thread.
new NodeTracerProvider().register();
const tracer = trace.getTracer('words');

export default exposeSolver(
  traced((text: string) =>
    tracer.startActiveSpan('split', (span) => {
      const words = text.split(/\s+/).filter(Boolean).length;
      span.end();
      return { words, traceId: span.spanContext().traceId };
    }),
  ),
);
