import { exposeSolver } from 'rearguard/worker';
import type { Row } from './read-csv.ts';

export type Order = ReturnType<typeof toOrder>;

function toOrder({ line, problem, id, customer, date, amount }: Row) {
  if (problem) throw new Error(problem);
  if (`${id}${customer}${date}${amount}`.includes('\uFFFD')) {
    throw new Error('the row is not UTF-8: save the file as "CSV UTF-8"');
  }
  if (!/^[\w-]+$/.test(id)) throw new Error(`id "${id}" must look like A-17`);
  if (customer.includes('\0')) throw new Error('customer has a zero byte');
  if (new Date(date).toJSON() !== `${date}T00:00:00.000Z`) {
    throw new Error(`date "${date}" must be a day such as 2026-01-31`);
  }
  if (!/^-?\d{1,12}(\.\d\d?)?$/.test(amount)) {
    throw new Error(`amount "${amount}" must look like 1234.50`);
  }
  return { line, id, customer, date, cents: Math.round(Number(amount) * 100) };
}

export default exposeSolver((rows: Row[]) => {
  const orders: Order[] = [];
  const problems: string[] = [];
  for (const row of rows) {
    try {
      orders.push(toOrder(row));
    } catch (error) {
      problems.push(`line ${row.line}: ${(error as Error).message}`);
    }
  }
  return { orders, problems };
});
