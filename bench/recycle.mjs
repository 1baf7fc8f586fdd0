// Measures what 10,000 recycled workers leave in memory: the number of live objects of each class, and the size of the heap.
//   npm run bench -- recycle [--workers 10000] [--threads 300]
import { parseArgs } from 'node:util';
import { queryObjects } from 'node:v8';
import { Worker } from 'node:worker_threads';
import Table from 'cli-table3';
import { importSource } from './sources.mjs';
import { USED_UP, useUp } from './use-up.mjs';

// The pool comes from the sources too, because it must use the classes that are counted.
const { openPool } = await importSource('index');
const { inlineWorker } = await importSource('testing');
const { Outbox } = await importSource('worker/outbox');
const { SolverRuntime } = await importSource('worker/solver-runtime');
const { TaskRunner } = await importSource('worker/task-runner');

const SIZE = 2;
const SAMPLES = 5;

/** Counts the live objects of each class. The query collects garbage first. */
const alive = (classes) =>
  Object.fromEntries(classes.map((each) => [each.name, queryObjects(each, { format: 'count' })]));

export async function recycle(args) {
  const { values } = parseArgs({
    args,
    options: { workers: { type: 'string', default: '10000' }, threads: { type: 'string', default: '300' } },
  });
  const inline = inlineWorker((n) => n + 1);
  const good = [
    await measure('inline workers', inline, Number(values.workers), [SolverRuntime, TaskRunner, Outbox]),
    await measure('threads', new URL('./add-one.worker.mjs', import.meta.url), Number(values.threads), [
      Worker,
      MessagePort,
    ]),
  ];
  if (!good.every(Boolean)) process.exitCode = 1;
}

async function measure(title, worker, workers, classes) {
  const pool = openPool(worker, { size: SIZE, ...USED_UP });
  const table = new Table({
    head: [`${title} used up`, ...classes.map(({ name }) => `${name} alive`), 'on the roll', 'heap MiB', 'RSS MiB'],
    colAligns: Array.from({ length: classes.length + 4 }, () => 'right'),
    style: { head: [], border: [] },
  });
  let used = 0;
  let status;
  const look = pool.status$.subscribe((latest) => {
    status = latest;
  });
  const rows = [];
  const sample = (name) => {
    const counts = alive(classes);
    const { heapUsed, rss } = process.memoryUsage();
    rows.push({ used, counts, heapUsed });
    table.push(
      [name, ...Object.values(counts), status.workers.length, mebibytes(heapUsed), mebibytes(rss)].map(String),
    );
  };
  for (let at = 1; at <= SAMPLES; at++) {
    used = await useUp(pool, (workers / SAMPLES) * at);
    await quiet();
    sample(used.toLocaleString('en'));
  }
  await pool.close();
  await quiet();
  sample('after close()');
  look.unsubscribe();
  console.log(table.toString());
  return judge(title, rows.slice(0, -1));
}

/** Waits a moment, because threads do not end at once. */
const quiet = () => new Promise((resolve) => setTimeout(resolve, 300));

const mebibytes = (bytes) => (bytes / 2 ** 20).toFixed(1);

/** Compares the last sample with the first, which already includes everything that is created only once. The counts include instances, and prototypes of subclasses. */
function judge(title, rows) {
  const [first, last] = [rows[0], rows.at(-1)];
  const grown = Object.keys(first.counts).filter((name) => last.counts[name] > first.counts[name] + 2 * SIZE);
  const bytesEach = (last.heapUsed - first.heapUsed) / Math.max(1, last.used - first.used);
  console.log(
    grown.length === 0
      ? `${title}: no worker object is retained; the heap grew by ${bytesEach.toFixed(0)} bytes a worker\n`
      : `${title}: RETAINED: ${grown.join(', ')}\n`,
  );
  return grown.length === 0;
}
