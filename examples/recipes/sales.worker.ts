import { readFile } from 'node:fs/promises';
import { exposeSolvers } from 'rearguard/worker';

type Totals = Map<string, number>;

let regions = new Map<string, string>();

function add(totals: Totals, region: string, cents: number) {
  const total = (totals.get(region) ?? 0) + cents;
  if (!Number.isSafeInteger(total)) throw new RangeError(`the total of ${region} is too large`);
  totals.set(region, total);
}

// Totals travel as results. If a worker kept them, a crash would lose them.
async function sum(path: string) {
  // The decoder drops a byte order mark, and throws if the file is not UTF-8.
  const text = new TextDecoder('utf-8', { fatal: true }).decode(await readFile(path));
  const totals: Totals = new Map();
  for (const sale of JSON.parse(text)) {
    if (typeof sale?.country !== 'string' || !Number.isSafeInteger(sale.cents)) {
      throw new TypeError(`${path} has an invalid sale: ${JSON.stringify(sale)}`);
    }
    add(totals, regions.get(sale.country) ?? 'Other', sale.cents);
  }
  return totals;
}

function merge(parts: Totals[]) {
  const totals: Totals = new Map();
  for (const part of parts) for (const [region, cents] of part) add(totals, region, cents);
  return totals;
}

function setup(table: Map<string, string>) {
  regions = table;
}

export default exposeSolvers({ sum, merge }, { setup });
