// Prints how many tasks OpenTelemetry has counted.
import { metrics } from '@opentelemetry/api';
import { MeterProvider, MetricReader } from '@opentelemetry/sdk-metrics';
import { createPool } from 'rearguard';
import { instrument } from 'rearguard/otel';

class Reader extends MetricReader {
  async onForceFlush() {}
  async onShutdown() {}
}
const reader = new Reader();
metrics.setGlobalMeterProvider(new MeterProvider({ readers: [reader] }));

const pool = createPool(new URL('./solve.worker.mjs', import.meta.url), { size: 1 });
instrument(pool);
await Promise.all([pool.run(2), pool.run(3)]);
const { resourceMetrics, errors } = await reader.collect();
await pool.close();

if (errors.length > 0) throw new AggregateError(errors);
const pointsOf = (name) =>
  resourceMetrics.scopeMetrics[0].metrics.find(({ descriptor }) => descriptor.name === name).dataPoints;
console.log(pointsOf('rearguard.task.outcomes')[0].value, pointsOf('rearguard.task.duration')[0].value.count);
