import { batch, createPool, fromThread, mapAsync, pullFrom, type Quorum, solveWith, workerPool } from 'rearguard';
import { concatWith, lastValueFrom, mergeAll, NEVER, take, toArray } from 'rxjs';
import { anyWorker, echo, echoes, numbers, type Task } from './workers.js';

export const environment = async () => [crossOriginIsolated, isSecureContext, 'SharedArrayBuffer' in globalThis];

export async function tiny() {
  let sum = 0;
  let count = 0;
  const pool$ = workerPool<Task, number>({ scheduler: echoes(20_000), worker: anyWorker, size: 3 });
  await pool$.forEach((n) => {
    sum += n;
    count++;
  });
  return { count, sum };
}

export async function falsyValues() {
  const values = [undefined, null, 0, '', false, Number.NaN];
  const pool$ = workerPool<Task, unknown>({ scheduler: values.map(echo), worker: anyWorker, size: 2, ordered: true });
  return (await lastValueFrom(pool$.pipe(toArray()))).map(String);
}

export async function ordered() {
  const pool$ = workerPool<Task, number>({ scheduler: echoes(2_000), worker: anyWorker, size: 3, ordered: true });
  const results = await lastValueFrom(pool$.pipe(toArray()));
  return { count: results.length, inOrder: results.every((n, at) => n === at) };
}

/** The source never ends, so only the time can close the last batch. */
export async function batches() {
  const pool$ = workerPool<Task, number>({ scheduler: echoes(10), worker: anyWorker, size: 2, ordered: true });
  const saved$ = pool$.pipe(
    toArray(),
    mergeAll(),
    concatWith(NEVER),
    batch({ count: 4, maxWeight: 15, weight: (n) => n, time: 20 }),
    mapAsync(async (rows) => rows.join()),
  );
  return lastValueFrom(saved$.pipe(take(4), toArray()));
}

/**
 * Reads an endless pool with a native Observable, then unsubscribes. Returns undefined if the browser has no
 * Observable.
 */
export async function platformObservable() {
  const { Observable } = globalThis as {
    Observable?: { from(source: unknown): { take(count: number): { toArray(): Promise<number[]> } } };
  };
  function* scheduler() {
    for (let n = 0; ; n++) yield echo(n);
  }
  return Observable?.from(workerPool<Task, number>({ scheduler, worker: anyWorker, size: 1 }))
    .take(3)
    .toArray();
}

export async function childTasks() {
  const pool$ = workerPool<Task, number>({ scheduler: [{ do: 'tree', depth: 9 }], worker: anyWorker, size: 3 });
  return (await lastValueFrom(pool$.pipe(toArray()))).length;
}

export async function distinctTasks() {
  const scheduler: Task[] = [{ do: 'tree', depth: 9 }];
  const pool$ = workerPool<Task, number>({ scheduler, worker: anyWorker, size: 3, distinct: JSON.stringify });
  return lastValueFrom(pool$.pipe(toArray()));
}

export async function streamingResults() {
  const pool$ = workerPool<Task, number>({ scheduler: [{ do: 'count', to: 500 }], worker: anyWorker, size: 1 });
  const results = await lastValueFrom(pool$.pipe(toArray()));
  return { count: results.length, inOrder: results.every((n, at) => n === at + 1) };
}

export async function scheduler() {
  const pool$ = workerPool<Task, number>({
    scheduler: fromThread<Task>(numbers, 5_000),
    worker: anyWorker,
    size: 2,
  });
  return (await lastValueFrom(pool$.pipe(toArray()))).reduce((sum, n) => sum + n, 0);
}

export async function webStreams() {
  await using pool = createPool<Task, number>(anyWorker, { size: 2 });
  const source = new ReadableStream<Task>({
    start(controller) {
      for (const task of echoes(1_000)) controller.enqueue(task);
      controller.close();
    },
  });
  let sum = 0;
  let count = 0;
  for await (const n of pullFrom(pullFrom(source).pipe(solveWith(pool, { ordered: true })))) {
    sum += n as number;
    count++;
  }
  return { count, sum };
}

export async function transferred() {
  await using pool = createPool<Task, ArrayBuffer>(anyWorker, { size: 1 });
  const buffer = new ArrayBuffer(1 << 20);
  const filled = await pool.run({ do: 'fill', buffer }, { transferList: [buffer] });
  return { left: buffer.byteLength, came: filled.byteLength, byte: new Uint8Array(filled)[1_000] };
}

export async function quorum() {
  const home = new BroadcastChannel('teardown');
  const bothReturned = new Promise<void>((resolve) => {
    home.onmessage = () => {
      home.onmessage = () => resolve();
    };
  });
  const pool$ = workerPool<Task, number>({ scheduler: echoes(500), worker: anyWorker, size: 2 });
  const rolls: Quorum[] = [];
  const watching = pool$.quorum$.subscribe((roll) => rolls.push(roll));
  await pool$.forEach(() => {});
  watching.unsubscribe();
  await bothReturned;
  home.close();
  const states = (id: string) =>
    rolls
      .flatMap(({ members }) => members.filter((member) => member.id === id))
      .map(({ state }) => state)
      .filter((state, at, before) => state !== before[at - 1]);
  const { members, allStopped } = rolls.at(-1) as Quorum;
  const worker = states('worker-1').filter((state) => state !== 'idle' && state !== 'busy');
  return { members: members.map(({ kind }) => kind).sort(), allStopped, worker };
}
