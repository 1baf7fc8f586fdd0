import { addAbortSignal } from 'node:stream';
import {
  createPool,
  drainOnSignals,
  mapAsync,
  pullFrom,
  solveWith,
  type WorkerOf,
} from 'rearguard';
import { lastValueFrom, reduce } from 'rxjs';
import type solver from './chunk.worker.ts';
import { chunks, openInput, openOutput } from './chunks.ts';

const worker: WorkerOf<typeof solver> = new URL('./chunk.worker.ts', import.meta.url);
const [inputPath = 'orders.ndjson', outputPath = 'clean.ndjson'] = process.argv.slice(2);

const input = await openInput(inputPath);
const output = await openOutput(outputPath, inputPath);
let firstLine = 1;

const pool = createPool(worker, { queueCapacity: 16 });
drainOnSignals(pool);

// The signal closes the input. Otherwise, a shutdown would wait for a pipe with nothing to send.
const loaded$ = pullFrom((_, signal) => chunks(addAbortSignal(signal, input))).pipe(
  solveWith(pool, {
    ordered: true,
    onInterrupted: () => console.log('Interrupted: the output is incomplete.'),
  }),
  mapAsync(async ({ bytes, lineCount, orderCount, invalid }) => {
    for (const { index, reason } of invalid) {
      console.log(`skipped line ${firstLine + index}: ${reason}`);
      process.exitCode ??= 1;
    }
    firstLine += lineCount;
    await output.appendFile(bytes);
    return orderCount;
  }),
  reduce((total, count) => total + count, 0),
);

try {
  console.log(`loaded ${await lastValueFrom(loaded$)} orders`);
} finally {
  input.destroy();
  await pool.close();
  await output.close();
}
