import { randomUUID } from 'node:crypto';
import { batch, pullFrom, saveWith, solveWith, type WorkerOf } from 'rearguard';
import { lastValueFrom, reduce } from 'rxjs';
import type solver from './csv.worker.ts';
import { openOrders } from './orders-sqlite.ts';
import { readCsv } from './read-csv.ts';

const worker: WorkerOf<typeof solver> = new URL('./csv.worker.ts', import.meta.url);
const [path = 'orders.csv', database = 'orders.db'] = process.argv.slice(2);
const table = await openOrders(database, randomUUID());

function report(problem: string) {
  console.error(`${path}: ${problem}`);
  process.exitCode = 1;
}

const loaded$ = pullFrom(() => readCsv(path)).pipe(
  batch({ count: 1_000 }),
  solveWith(worker, { ordered: true, queueCapacity: 8 }),
  saveWith(async ({ orders, problems }) => {
    problems.forEach(report);
    const duplicates = await table.save(orders);
    for (const { line, id } of duplicates) report(`line ${line}: id "${id}" is a duplicate`);
    return orders.length - duplicates.length;
  }),
  reduce((total, count) => total + count, 0),
);

try {
  console.log(`loaded ${await lastValueFrom(loaded$)} orders`);
} catch (error) {
  report(`stopped: ${(error as Error).message}`);
} finally {
  await table.close();
}
