// Lists duplicate files in a folder, and the file types that use the most space.
//   npm start -- [PATH] [--workers N] [--top K] [--resume]
import pc from 'picocolors';
import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { showProgress } from 'rearguard/terminal';
import { filter, lastValueFrom, mergeMap, tap } from 'rxjs';
import type gzipSolver from './gzip.worker.js';
import type hashSolver from './hash.worker.js';
import { onInterrupt } from './interrupt.js';
import { openJournals } from './journal.js';
import { HELP, readOptions, type ScanOptions, UsageError } from './options.js';
import { isConsistent, report, type Scan } from './report.js';
import { stage, Unread } from './stage.js';
import { Tally } from './tally.js';
import { number, printable, size, speed } from './units.js';
import { newNotes, walk } from './walk.js';

const STREAM_ABOVE_BYTES = 2 ** 20;

const gzipWorker: WorkerOf<typeof gzipSolver> = new URL('./gzip.worker.js', import.meta.url);
const hashWorker: WorkerOf<typeof hashSolver> = new URL('./hash.worker.js', import.meta.url);

async function scanFolder({ root, workers, resume }: ScanOptions): Promise<Scan> {
  const beganAt = performance.now();
  const journals = openJournals(root, resume);
  const notes = newNotes();
  const tally = new Tally();
  const unread = { gzip: new Unread(), hash: new Unread() };
  const { signal, release } = onInterrupt(() => progress.end());

  const compressors = createPool(gzipWorker, {
    size: workers,
    queueCapacity: 256,
    workerData: STREAM_ABOVE_BYTES,
  });
  const hashers = createPool(hashWorker, {
    size: workers,
    queueCapacity: 256,
  });

  // A full stage pauses the upstream stages, so the directory walk runs only as fast as the slower pool.
  const scan$ = pullFrom(walk(root, notes)).pipe(
    solveWith(compressors, { journal: journals.gzip, deadLetters: unread.gzip, signal }),
    tap((file) => tally.add(file)),
    // Only files of the same size can be copies, and empty ones waste nothing.
    filter((file) => file.bytes > 0),
    mergeMap((file) => tally.withSameSize(file)),
    solveWith(hashers, { journal: journals.hash, deadLetters: unread.hash, signal }),
    tap((file) => tally.compare(file)),
  );

  const progress = showProgress(compressors, {
    unit: 'file',
    details: () =>
      `${size(tally.bytes)} read, ${speed(tally.bytes, performance.now() - beganAt)}, ${number(tally.compared)} compared`,
    clear: true,
  });
  try {
    await lastValueFrom(scan$, { defaultValue: undefined });
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    progress.end();
    await Promise.all([compressors.close(), hashers.close()]);
    release();
  }

  const interrupted = signal.aborted;
  if (!interrupted) journals.remove();
  const stages = [
    await stage('gzip', compressors, unread.gzip, tally.files, interrupted ? undefined : notes.files),
    await stage('hash', hashers, unread.hash, tally.compared, interrupted ? undefined : tally.candidates),
  ];
  return { root, interrupted, elapsedMs: performance.now() - beganAt, notes, tally, stages };
}

async function main(args: string[]): Promise<number> {
  const options = readOptions(args);
  if (options.help) {
    console.log(HELP);
    return 0;
  }
  const { stdout } = process;
  const scan = await scanFolder(options);
  const colors = pc.createColors(stdout.isTTY && stdout.hasColors());
  stdout.write(report(scan, { width: Math.min(stdout.columns ?? 80, 120), top: options.top, colors }));
  if (!isConsistent(scan)) return 1;
  return scan.interrupted ? 130 : 0;
}

// `npm start | head` closes the pipe before everything is printed.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE') throw error;
});

process.exitCode = await main(process.argv.slice(2)).catch((error: Error) => {
  console.error(`find-duplicates: ${printable(error.message)}`);
  return error instanceof UsageError ? 2 : 1;
});
