import { mapAsync, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { lastValueFrom, reduce } from 'rxjs';
import type solver from './chunk.worker.ts';
import { chunks, openInput, openOutput } from './chunks.ts';

const worker: WorkerOf<typeof solver> = new URL('./chunk.worker.ts', import.meta.url);
const [inputPath = 'orders.ndjson', outputPath = 'clean.ndjson'] = process.argv.slice(2);

const input = await openInput(inputPath);
const output = await openOutput(outputPath, inputPath);
let firstLine = 1;

// Extract: read chunks only as fast as the pipeline can process them.
const loaded$ = pullFrom(() => chunks(input)).pipe(
  // Transform: process the chunks in worker threads.
  solveWith(worker, { ordered: true, queueCapacity: 16 }),
  // Load: write one chunk at a time.
  mapAsync(async ({ bytes, lineCount, orderCount, invalid }) => {
    for (const { index, reason } of invalid) {
      console.log(`skipped line ${firstLine + index}: ${reason}`);
      process.exitCode = 1;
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
  await output.close();
}
