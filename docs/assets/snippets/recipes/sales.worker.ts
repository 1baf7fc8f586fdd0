import { readFile } from 'node:fs/promises';
import { exposeSolvers } from 'rearguard/worker';

type Totals = Map<string, number>;

let regions = new Map<string, string>();

function add(totals: Totals, region: string, cents: number) {
  totals.set(region, (totals.get(region) ?? 0) + cents);
}

async function sum(path: string) {
  const sales: { country: string; cents: number }[] = JSON.parse(await readFile(path, 'utf8'));
  const totals: Totals = new Map();
  for (const { country, cents } of sales) add(totals, regions.get(country) ?? 'Other', cents);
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
