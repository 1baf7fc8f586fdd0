import { createPool, mapAsync, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { filter, firstValueFrom, lastValueFrom, noop, toArray } from 'rxjs';

const worker: WorkerOf<typeof import('./rows.worker.js')> = () => new Worker('/rows.worker.js', { type: 'module' });
const pool = createPool(worker, { size: 1 });
const rows = Array.from({ length: 300 }, (_, row) => row);
const solver = 'echo';

/** Takes a millisecond, so a busy machine can only lower the number of calls in a slice. */
function render(): void {
  for (const until = performance.now() + 1; performance.now() < until;);
}

/** Resolves when the given number of further tasks is done. */
async function done(count: number): Promise<void> {
  const before = await firstValueFrom(pool.status$);
  await firstValueFrom(pool.status$.pipe(filter((status) => status.done >= before.done + count)));
}

const consumers: Record<string, (show: () => void) => Promise<unknown>> = {
  subscribe: (show) =>
    pullFrom(rows)
      .pipe(solveWith(pool.solver(solver)))
      .forEach(show),
  generator: (show) =>
    pullFrom([rows.length])
      .pipe(solveWith(pool.solver('count')))
      .forEach(show),
  processResult: (show) =>
    lastValueFrom(
      pullFrom(rows).pipe(solveWith(pool.solver(solver), { ordered: true, processResult: show }), toArray()),
    ),
  onOutcome: (show) =>
    pullFrom(rows)
      .pipe(solveWith(pool.solver(solver), { onOutcome: show }))
      .forEach(noop),
  deadLetters: (show) =>
    pullFrom(rows)
      .pipe(solveWith(pool.solver('fail'), { deadLetters: { next: show } }))
      .forEach(noop),
  'two stages': (show) =>
    pullFrom(rows)
      .pipe(solveWith(pool.solver(solver)), solveWith(pool.solver(solver)))
      .forEach(show),
  'many streams': (show) =>
    Promise.all(
      rows.map((row) =>
        pullFrom([row])
          .pipe(solveWith(pool.solver(solver)))
          .forEach(show),
      ),
    ),
  'before an error': (show) =>
    pullFrom([...rows, -1])
      .pipe(solveWith(pool.solver('failBelowZero')))
      .forEach(show)
      .catch(noop),
  'ordered release'(show) {
    // The first task fails, and its retry keeps the results of the others waiting.
    const options = { ordered: true, retry: { count: 1, delay: 200 }, deadLetters: { next: noop } } as const;
    return pullFrom([-1, ...rows])
      .pipe(solveWith(pool.solver('failBelowZero'), { ...options }))
      .forEach(show);
  },
  'after a pause'(show) {
    const buffered = done(rows.length);
    return lastValueFrom(
      pullFrom(rows).pipe(
        solveWith(pool.solver(solver)),
        mapAsync(() => buffered.then(show)),
      ),
    );
  },
  async 'for await'(show) {
    for await (const _ of pullFrom(pullFrom(rows).pipe(solveWith(pool.solver(solver))))) show();
  },
  run(show) {
    for (const row of rows) void pool.solver('echo').run(row).then(show);
    return pool.onIdle();
  },
  'aborted calls'(show) {
    const controller = new AbortController();
    for (const row of rows) pool.solver('echo').run(row, { signal: controller.signal }).catch(show);
    controller.abort();
    return pool.onIdle();
  },
};

/** Counts all results, and the most that were delivered without a turn of the event loop. */
export async function consume(name: string) {
  const counts = { total: 0, mostInTurn: 0 };
  let inTurn = 0;
  const { port1, port2 } = new MessageChannel();
  port1.onmessage = () => {
    inTurn = 0;
  };
  await consumers[name]?.(() => {
    if (inTurn++ === 0) port2.postMessage(undefined);
    render();
    counts.total++;
    counts.mostInTurn = Math.max(counts.mostInTurn, inTurn);
  });
  port1.close();
  return counts;
}

/** Aborts a stream between two slices, and counts the results that arrive after that. */
export async function resultsAfterAbort() {
  const controller = new AbortController();
  let late = 0;
  let hasAborted = false;
  const abort = (): void => {
    controller.abort();
    hasAborted = true;
  };
  const show = (row: number): void => {
    render();
    if (row === 200) queueMicrotask(abort);
    if (hasAborted) late++;
  };
  await pullFrom(rows)
    .pipe(solveWith(pool.solver(solver), { signal: controller.signal }))
    .forEach(show)
    .catch(noop);
  return late;
}
