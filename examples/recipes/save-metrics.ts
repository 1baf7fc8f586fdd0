import { MeterProvider, PeriodicExportingMetricReader } from '@opentelemetry/sdk-metrics';
import { mapAsync, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { lastValueFrom } from 'rxjs';
import { exporter } from './metric-exporter.ts';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);
const provider = new MeterProvider({ readers: [new PeriodicExportingMetricReader({ exporter })] });

// For the demonstration, the second save triggers an export, and the third always fails.
async function save(primes: number) {
  if (primes === 25) await provider.forceFlush();
  if (primes === 168) throw new Error('the database is down');
}

const saving = mapAsync(save, {
  retry: 2,
  deadLetters: ({ error }) => console.log(`not saved: ${error.message}`),
});

// `instrument` covers only the pool, so the counts of the saves need a gauge of their own.
const gauge = provider.getMeter('job').createObservableGauge('saves');
gauge.addCallback((result) => {
  for (const [state, count] of Object.entries(saving.status)) result.observe(count, { state });
});

await lastValueFrom(pullFrom([10, 100, 1_000]).pipe(solveWith(worker, { ordered: true }), saving));
await provider.shutdown();
