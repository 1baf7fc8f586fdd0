// One run of a job that is killed. The variable CRASH_JOB has the job as JSON.
import { openSync, readFileSync, writeSync } from 'node:fs';
import { setTimeout as sleep, setImmediate as turn } from 'node:timers/promises';
import { mapAsync, openPool, pullFrom, solveWith, workerPool } from '../../../dist/node/index.js';
import { fileJournal } from '../../../dist/node/journal.js';
import { nameIn, numberOf, streamOf } from './job.mjs';

const job = JSON.parse(process.env.CRASH_JOB);
const file = new URL('./job.worker.mjs', import.meta.url);
const isInline = job.isolation === 'inline';
const worker = isInline ? (await import(file)).default : file;
const crew = { size: job.size, isolation: isInline ? undefined : job.isolation };
const { scheduler, ...options } = {
  ...streamOf(job),
  journal: fileJournal(job.journal, { syncMs: job.syncMs }),
  // With this, a task that is blamed for the kills gets a record in the journal, where it is found.
  deadLetters: { next() {} },
};
const taken = openSync(job.taken, 'a');
const mission = () => workerPool({ scheduler, worker, ...crew, ...options });

/** To lose a result that comes a second time would show nothing. */
const savedBefore = new Set(readFileSync(job.taken, 'utf8').split('\n'));
let fresh = 0;

/** Takes its time, so that kills meet a result that the consumer has got and not saved. */
async function save(result) {
  const name = nameIn(result, job);
  if (!savedBefore.has(name) && ++fresh === job.holdsAt) {
    // By then the journal has noted what it takes to be taken.
    await sleep(300);
    process.kill(process.pid, 'SIGKILL');
  }
  await (numberOf(name) % 4 === 0 ? sleep(1) : turn());
  writeSync(taken, `${name}\n`);
}

async function withPool(use) {
  const pool = openPool(worker, crew);
  await use(pool);
  await pool.close();
}

async function saveAll(results) {
  for await (const result of results) await save(result);
}

const transformed = (pool) => ReadableStream.from(scheduler).pipeThrough(pool.transform(options));

const CONSUMERS = {
  subscribe: () => mission().forEach((result) => void writeSync(taken, `${nameIn(result, job)}\n`)),
  iterate: () => withPool((pool) => saveAll(pool.iterate(scheduler, options))),
  transform: () => withPool((pool) => saveAll(transformed(pool))),
  mapAsync: () =>
    (job.byId ? pullFrom(scheduler).pipe(solveWith(worker, { ...crew, ...options })) : mission())
      .pipe(mapAsync(save, { concurrency: job.saves }))
      .forEach(() => {}),
};

await CONSUMERS[job.consumer]();
