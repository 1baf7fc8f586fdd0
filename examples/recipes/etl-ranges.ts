import { mapAsync, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { lastValueFrom, reduce } from 'rxjs';
import { openOutput } from './chunks.ts';
import { pieces, statPlainFile } from './pieces.ts';
import type solver from './range.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./range.worker.ts', import.meta.url);
const [inputPath = 'orders.ndjson', outputPath = 'clean.ndjson'] = process.argv.slice(2);

// If the input is missing or unsuitable, fail before the output is overwritten.
await statPlainFile(inputPath);
const output = await openOutput(outputPath, inputPath);
let firstLine = 1;

// Extract: find ranges of about a megabyte.
const loaded$ = pullFrom(() => pieces(inputPath, 1024 * 1024)).pipe(
  // Transform: read and process the ranges in worker threads.
  solveWith(worker, { ordered: true }),
  // Load: write one range at a time.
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
  await output.close();
}
