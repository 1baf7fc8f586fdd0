import type { SpanExporter } from '@opentelemetry/sdk-trace';

/** Prints the names of spans. Replace it with the exporter for your tracing backend. */
export const exporter: SpanExporter = {
  export(spans, done) {
    for (const { name } of spans) console.log(`exported: ${name}`);
    done({ code: 0 });
  },
  async shutdown() {},
};
