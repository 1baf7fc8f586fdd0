import { trace } from '@opentelemetry/api';
import { createPool, type WorkerOf } from 'rearguard';
import { instrument } from 'rearguard/otel';
import { startTracing } from './start-tracing.ts';
import type solver from './traced.worker.ts';

const provider = startTracing();

const worker: WorkerOf<typeof solver> = new URL('./traced.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 1 });
instrument(pool, { name: 'words' });

await trace.getTracer('app').startActiveSpan('request', async (request) => {
  const { words, traceId } = await pool.run('count these four words');
  console.log(`${words} words`);
  console.log(traceId === request.spanContext().traceId ? 'one trace' : 'two traces');
  request.end();
});

await pool.close();
await provider.shutdown();
