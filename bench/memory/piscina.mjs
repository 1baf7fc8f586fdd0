// The same pipeline with piscina: batched by hand, and paused by `Readable.map`.
import { Readable } from 'node:stream';
import { Piscina } from 'piscina';

const PENDING_CALLS = 8;

function* batches(values, length) {
  const batch = [];
  for (const value of values) if (batch.push(value) === length) yield batch.splice(0);
  if (batch.length > 0) yield batch;
}

async function* regroup(results, length) {
  const group = [];
  for await (const rows of results) for (const row of rows) if (group.push(row) === length) yield group.splice(0);
  if (group.length > 0) yield group;
}

export const open = (worker, size) => new Piscina({ filename: worker.href, minThreads: size, maxThreads: size });

export function solve(pool, values, valuesPerTask) {
  const tasks = valuesPerTask ? batches(values, valuesPerTask) : values;
  return Readable.from(tasks).map((task) => pool.run(task), { concurrency: PENDING_CALLS });
}

export const saveRows = (results, rowsPerWrite, write) =>
  Readable.from(regroup(results, rowsPerWrite), { highWaterMark: 1 }).forEach(write);
