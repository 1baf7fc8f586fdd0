import type { PushMetricExporter } from '@opentelemetry/sdk-metrics';

/** Prints each metric on one line. Replace it with the exporter for your metrics backend. */
export const exporter: PushMetricExporter = {
  export({ scopeMetrics }, done) {
    for (const { descriptor, dataPoints } of scopeMetrics.flatMap(({ metrics }) => metrics)) {
      const values = dataPoints.map(({ attributes: { state }, value }) => `${state}=${value}`);
      console.log(`${descriptor.name}: ${values.join(' ')}`);
    }
    done({ code: 0 });
  },
  async forceFlush() {},
  async shutdown() {},
};
