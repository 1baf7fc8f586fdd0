import { createPool, fromThread, sharedPool, solveWith, workerPool } from 'rearguard';
import { filter, firstValueFrom, lastValueFrom, of } from 'rxjs';

const workerOf =
  (file: string, name = '') =>
  () =>
    new Worker(`/${file}.worker.js`, { type: 'module', name });

const pool = () => sharedPool('double', () => createPool<number, number>(workerOf('double'), { size: 2 }));

export const double = (n: number) => pool().run(n).catch(String);

export async function failuresInOrder() {
  const failures: string[][] = [];
  const record = (name: string, work: Promise<unknown>) => work.catch((error) => failures.push([name, String(error)]));
  await Promise.all([
    record('stream', lastValueFrom(of(1).pipe(solveWith(pool())))),
    record('run', pool().run(1)),
    record('waitUntilReady', pool().waitUntilReady()),
  ]);
  return failures;
}

export const runOnce = (file: string, name?: string) =>
  lastValueFrom(workerPool<number, unknown>({ scheduler: [21], worker: workerOf(file, name), maxCrashes: 1 })).catch(
    String,
  );

export function schedule(file: string, name?: string) {
  const scheduler = fromThread<number>(workerOf(file, name));
  return lastValueFrom(workerPool<number, number>({ scheduler, worker: workerOf('double'), size: 1 })).catch(String);
}

/** Returns how `close` ends after a call has left a rejection unhandled, and its worker was lost. */
export async function closeAfterRejection(kind: string) {
  const forgetful = createPool<string, void>(workerOf('forgets-await'), { size: 1 });
  const client = new AbortController();
  const onProgress = () => client.abort(new Error('the client has left'));
  await Promise.allSettled([forgetful.run(kind, { signal: client.signal, onProgress })]);
  await firstValueFrom(forgetful.status$.pipe(filter(({ lostWorkers }) => lostWorkers === 1)));
  return forgetful.close().then(() => 'closed', String);
}

export async function countWorkers(cores: number, size?: number) {
  Object.defineProperty(navigator, 'hardwareConcurrency', { value: cores, configurable: true });
  await using sized = createPool(workerOf('double'), { size });
  await sized.waitUntilReady();
  return sized.status.workers.length;
}
