import { type FileHandle, realpath } from 'node:fs/promises';
import { pullFrom, saveWith, solveWith, type WorkerOf } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { lastValueFrom, reduce } from 'rxjs';
import { checkOutput, openOutput } from './chunks.ts';
import { type Piece, pieces, statPlainFile } from './pieces.ts';
import type solver from './range.worker.ts';

const RANGE_BYTES = 1024 * 1024;

const worker: WorkerOf<typeof solver> = new URL('./range.worker.ts', import.meta.url);
const [inputPath = 'orders.ndjson', outputPath = 'clean.ndjson'] = process.argv.slice(2);

// If either file is unsuitable, fail before a journal is created.
const { size, mtimeMs } = await statPlainFile(inputPath);
checkOutput(outputPath, inputPath);
// The journal compares tasks, so the path must be spelled the same in every run.
const path = await realpath(inputPath);

const journal = fileJournal(`${outputPath}.journal`, {
  id: ({ from }: Piece) => String(from),
  // A kill can interrupt a write, so each run writes the whole output, stored results included.
  replay: 'results',
  // If the input or its ranges have changed, the run is refused. Delete the journal in that case,
  // because `force` would write the results of the old input.
  job: `${size} bytes, modified at ${mtimeMs}, in ranges of ${RANGE_BYTES}`,
});
let output: FileHandle | undefined;
let firstLine = 1;

// Extract: find ranges of about a megabyte.
const loaded$ = pullFrom(() => pieces(path, RANGE_BYTES)).pipe(
  // Transform: read and process the ranges in worker threads.
  solveWith(worker, { ordered: true, journal }),
  // Load: write one range at a time.
  saveWith(async ({ bytes, lineCount, orderCount, invalid }) => {
    for (const { index, reason } of invalid) {
      console.log(`skipped line ${firstLine + index}: ${reason}`);
      process.exitCode = 1;
    }
    firstLine += lineCount;
    // A run that the journal refuses has no results, so it never empties the output.
    output ??= await openOutput(outputPath, inputPath);
    await output.appendFile(bytes);
    return orderCount;
  }),
  reduce((total, count) => total + count, 0),
);

try {
  const loaded = await lastValueFrom(loaded$);
  // An empty input has no results either, but must give an empty output.
  output ??= await openOutput(outputPath, inputPath);
  console.log(`loaded ${loaded} orders`);
} finally {
  await output?.close();
}
// The output is complete, so the next run starts from the beginning.
journal.remove();
