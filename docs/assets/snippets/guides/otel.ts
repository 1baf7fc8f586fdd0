import { trace } from '@opentelemetry/api';
import { NodeTracerProvider } from '@opentelemetry/sdk-trace-node';
import { createPool, type WorkerOf } from 'rearguard';
import { instrument } from 'rearguard/otel';
import type solver from './traced.worker.js';

new NodeTracerProvider().register();

const worker: WorkerOf<typeof solver> = new URL('./traced.worker.js', import.meta.url);
const pool = createPool(worker, {
  size: 1,
});
instrument(pool, { name: 'words' });

await trace.getTracer('app').startActiveSpan('request', async (request) => {
  const { words, traceId } = await pool.run('count these four words');
  console.log(`${words} words`);
  console.log(traceId === request.spanContext().traceId ? 'one trace' : 'two traces');
  request.end();
});

await pool.close();
