// One run of a job that will be killed. The environment variable CRASH_JOB describes the job as JSON.
import { openSync, readFileSync, writeSync } from 'node:fs';
import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises';
import { bufferCount, concatMap } from 'rxjs';
import { batch, createPool, pullFrom, saveWith, solveWith, workerPool } from '../../../dist/node/index.js';
import { fileJournal } from '../../../dist/node/journal.js';
import { inlineWorker } from '../../../dist/node/testing.js';
import { nameIn, numberOf, randomFrom, streamOf, taskOf } from './job.mjs';
import { hasOutcome } from './read-journal.mjs';

const job = JSON.parse(process.env.CRASH_JOB);
const worker = new URL('./job.worker.mjs', import.meta.url);
const poolOptions = { size: job.size, isolation: job.isolation };
const { scheduler, ...options } = {
  ...streamOf(job),
  journal: fileJournal(job.journal, {
    id: job.byId ? String : undefined,
    syncInterval: job.syncInterval,
    replay: 'none',
  }),
  // This makes the journal record any task that is wrongly blamed for the kills, so that the checks can detect it.
  deadLetters: { next() {} },
};
const taken = openSync(job.taken, 'a');
const results = (more) => workerPool({ scheduler, worker, ...poolOptions, ...options, ...more });

/** Only a first delivery is worth interrupting, because losing a redelivered result would go unnoticed. */
const savedBefore = new Set(readFileSync(job.taken, 'utf8').split('\n'));
let fresh = 0;

/** Waits until the task of a row has an outcome, so that the next run can get the row only from the journal. */
async function untilStored(row) {
  while (!hasOutcome(job, taskOf(row))) await sleep(20);
}

/** Saves slowly, so that kills occur between receiving a result and saving it. */
async function save(result) {
  const name = nameIn(result, job);
  if (name === job.holdsRow || (!savedBefore.has(name) && ++fresh === job.holdsAt)) {
    // A task that is stuck after this row will get no outcome.
    if (name === job.holdsRow && name !== process.env.CRASH_STUCK) await untilStored(name);
    // This gives the journal time to record the result as consumed, if it wrongly believes that.
    await sleep(300);
    process.kill(process.pid, 'SIGKILL');
  }
  await (numberOf(name) % 4 === 0 ? sleep(1) : turn());
  writeSync(taken, `${name}\n`);
}

/** Splits a result into three rows. It counts as saved with the last, so an acknowledgement before that loses it. */
const rowsOf = (result) => [{}, {}, { result }];

/** The row that counts is often too heavy for the open batch, and begins the next one. Some form a batch alone. */
const weightOf = ({ result }) => (result ? numberOf(nameIn(result, job)) % 10 : 1);

async function saveBatch(rows) {
  for (const { result } of rows) if (result) await save(result);
}

const random = randomFrom(`saves ${savedBefore.size}`);
const onFailure = { retry: { count: 1, delay: 1 }, deadLetters() {} };

/** Makes a save fail at random, so that some values succeed in their retry, and others become dead letters. */
const unreliable = (work) => async (value) => {
  if (random() < job.failureRate) throw new Error('the destination is unavailable');
  await work(value);
};

const CONSUMERS = {
  // `save` returns nothing, so this and `secondPool` need no `saveWith`.
  processResult: () => results({ processResult: save, processConcurrency: job.saves }).forEach(() => {}),
  async iterate() {
    const pool = createPool(worker, poolOptions);
    const saved$ = pullFrom(scheduler).pipe(solveWith(pool, options), saveWith(save, { concurrency: 1 }));
    for await (const _ of pullFrom(saved$)) await turn();
    await pool.close();
  },
  saveWith: () =>
    (job.byId ? pullFrom(scheduler).pipe(solveWith(worker, { ...poolOptions, ...options })) : results())
      .pipe(saveWith(save, { concurrency: job.saves }))
      .forEach(() => {}),
  batches: () =>
    results()
      .pipe(concatMap(rowsOf), bufferCount(4), saveWith(saveBatch, { concurrency: job.saves }))
      .forEach(() => {}),
  weightedBatches: () =>
    results()
      .pipe(
        concatMap(rowsOf),
        batch({ count: 5, maxWeight: 8, weight: weightOf, time: 2 }),
        saveWith(saveBatch, { concurrency: job.saves }),
      )
      .forEach(() => {}),
  retries: () =>
    results()
      .pipe(saveWith(unreliable(save), { concurrency: job.saves, ...onFailure }))
      .forEach(() => {}),
  retriedBatches: () =>
    results()
      .pipe(
        concatMap(rowsOf),
        bufferCount(4),
        saveWith(unreliable(saveBatch), { concurrency: job.saves, ...onFailure }),
      )
      .forEach(() => {}),
  secondPool: () =>
    results()
      .pipe(solveWith(inlineWorker(unreliable(save)), { size: job.saves, ...onFailure }))
      .forEach(() => {}),
};

await CONSUMERS[job.consumer]();
