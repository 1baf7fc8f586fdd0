// Takes a census of a folder on many machines, with a controller, a NATS server and host processes. `--kill` kills one host during the run.
//   node build/examples/many-machines/main.js [PATH] [--hosts N] [--workers N] [--kill]
import pc from 'picocolors';
import { openPool, solveWith, type WorkerOf } from 'rearguard';
import { type HostsOf, natsPool } from 'rearguard/nats';
import { showProgress } from 'rearguard/terminal';
import { filter, lastValueFrom, mergeMap, tap } from 'rxjs';
import { onInterrupt } from '../census/interrupt.js';
import { UsageError } from '../census/options.js';
import { addsUp, type Census, report } from '../census/report.js';
import { stage, Unread } from '../census/stage.js';
import { Tally } from '../census/tally.js';
import { printable, size, speed } from '../census/units.js';
import { newNotes, type WalkNotes, walk } from '../census/walk.js';
import { Hosts } from './hosts.js';
import { HELP, type ManyMachinesOptions, readOptions } from './options.js';
import { findServer, type Server } from './server.js';

const KILL_AFTER_FILES = 200;

/** The scheduler. It yields the files from index `from` on, so that a restarted controller continues where the last one stopped. */
async function* filesFrom(from: number, root: string, notes: WalkNotes): AsyncGenerator<string> {
  for await (const path of walk(root, notes)) if (notes.files > from) yield path;
}

const name: HostsOf<typeof import('../census/gzip.worker.js')> = 'census';
const hashWorker: WorkerOf<typeof import('../census/hash.worker.js')> = new URL(
  '../census/hash.worker.js',
  import.meta.url,
);

async function takeCensus({ root, hosts: count, workers, kill }: ManyMachinesOptions, server: Server): Promise<Census> {
  const beganAt = performance.now();
  const notes = newNotes();
  const tally = new Tally();
  const unread = { gzip: new Unread(), hash: new Unread() };
  const interrupt = onInterrupt(() => progress.end());
  const hosts = new Hosts(count, server.url, workers);

  const pool$ = natsPool({
    connection: server.url,
    name,
    scheduler: (from) => filesFrom(from, root, notes),
    queueCapacity: 1024,
    ackWait: 3_000,
    deadLetters: unread.gzip,
    signal: interrupt.signal,
  });
  // The hosts do the heavy step. To hash the files of the same size is little work, so it stays on this machine.
  const hashers = openPool(hashWorker, { size: workers });
  const census$ = pool$.pipe(
    tap((file) => {
      tally.add(file);
      if (kill && tally.files === KILL_AFTER_FILES) hosts.killOne();
    }),
    filter((file) => file.bytes > 0),
    mergeMap((file) => tally.withSameSize(file)),
    solveWith(hashers, { deadLetters: unread.hash, signal: interrupt.signal }),
    tap((file) => tally.compare(file)),
  );
  const progress = showProgress(pool$, {
    unit: 'file',
    details: () => `${size(tally.bytes)} read, ${speed(tally.bytes, performance.now() - beganAt)}`,
    clear: true,
  });
  try {
    await lastValueFrom(census$, { defaultValue: undefined });
  } catch (error) {
    if (!interrupt.signal.aborted) throw error;
  } finally {
    progress.end();
    interrupt.release();
    await Promise.all([hosts.stop(), hashers.close()]);
  }

  const interrupted = interrupt.signal.aborted;
  const stages = [
    await stage('gzip', pool$, unread.gzip, tally.files, interrupted ? undefined : notes.files),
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
  const server = await findServer();
  if (!server) return 1;
  console.error(
    `${options.hosts} hosts × ${options.workers} workers, with ${server.origin} NATS server at ${server.url}`,
  );
  try {
    const census = await takeCensus(options, server);
    const { stdout } = process;
    const colors = pc.createColors(stdout.isTTY && stdout.hasColors());
    stdout.write(report(census, { width: Math.min(stdout.columns ?? 80, 120), top: 5, colors }));
    if (!addsUp(census)) return 1;
    return census.interrupted ? 130 : 0;
  } finally {
    await server.close();
  }
}

process.exitCode = await main(process.argv.slice(2)).catch((error: Error) => {
  console.error(`many machines: ${printable(error.message)}`);
  return error instanceof UsageError ? 2 : 1;
});
