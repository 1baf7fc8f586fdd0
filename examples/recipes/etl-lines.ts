import { mapAsync, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { bufferCount, filter, lastValueFrom, reduce } from 'rxjs';
import { lines, openInput, openOutput } from './chunks.ts';
import type solver from './order.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./order.worker.ts', import.meta.url);
const [inputPath = 'orders.ndjson', outputPath = 'clean.ndjson'] = process.argv.slice(2);

const input = await openInput(inputPath);
const output = await openOutput(outputPath, inputPath);

// Extract: read lines only as fast as the pipeline can process them.
const loaded$ = pullFrom(() => lines(input)).pipe(
  // Transform: process the lines in worker threads.
  solveWith(worker, {
    ordered: true,
    deadLetters: ({ index, error }) => {
      console.log(`skipped line ${index + 1}: ${error.cause ?? error}`);
      process.exitCode = 1;
    },
  }),
  filter((order) => order !== undefined),
  // Load: write up to 500 orders at a time. A database insert would go here.
  bufferCount(500),
  mapAsync(async (orders) => {
    await output.appendFile(orders.map((order) => `${JSON.stringify(order)}\n`).join(''));
    return orders.length;
  }),
  reduce((total, count) => total + count, 0),
);

try {
  console.log(`loaded ${await lastValueFrom(loaded$)} orders`);
} finally {
  input.destroy();
  await output.close();
}
