// Measures how well Brotli compresses the files of a folder, on two consumers behind a NATS server.
//   npm run demo:distributed -- [FOLDER]
import { readdir, readFile } from 'node:fs/promises';
import { constants } from 'node:os';
import { join } from 'node:path';
import prettyBytes from 'pretty-bytes';
import { mapAsync, pullFrom, solveWith } from 'rearguard';
import { remote } from 'rearguard/nats';
import { groupBy, mergeMap, reduce } from 'rxjs';
import { LocalFleet } from './local-fleet.ts';

const name = 'compress';

/** Emits the totals of each consumer. Apart from `remote`, this is the pipeline that would run on local threads. */
function compress(paths: string[], connection: string, signal: AbortSignal) {
  return pullFrom(paths).pipe(
    mapAsync((path) => readFile(path), { concurrency: 4 }),
    solveWith(remote<typeof import('./compress.worker.ts')>({ connection, name }), { signal }),
    groupBy(({ consumer }) => consumer),
    mergeMap((results$) =>
      results$.pipe(
        reduce(
          (total, { bytes, compressedBytes }) => ({
            ...total,
            files: total.files + 1,
            bytes: total.bytes + bytes,
            compressedBytes: total.compressedBytes + compressedBytes,
          }),
          { consumer: results$.key, files: 0, bytes: 0, compressedBytes: 0 },
        ),
      ),
    ),
  );
}

const interrupt = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.on(signal, () => {
    process.exitCode = 128 + constants.signals[signal];
    interrupt.abort(new Error('Interrupted.'));
  });
}

const fleet = new LocalFleet();
try {
  const folder = process.argv[2] ?? 'src';
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));

  const url = await fleet.startServer();
  console.log(`nats-server is ready at ${url}`);
  const worker = new URL('./compress.worker.ts', import.meta.url);
  await Promise.all(['consumer 1', 'consumer 2'].map((label) => fleet.startConsumer(label, worker, url, name)));
  console.log(`Compressing ${paths.length} files of ${folder} on two consumers`);

  await compress(paths, url, interrupt.signal).forEach(({ consumer, files, bytes, compressedBytes }) => {
    console.log(`${consumer}: ${files} files, ${prettyBytes(bytes)} → ${prettyBytes(compressedBytes)}`);
  });
} catch (error) {
  console.error((error as Error).message);
  process.exitCode ??= 1;
} finally {
  await fleet.stop();
}
