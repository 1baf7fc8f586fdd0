// Measures the benchmarks that the documentation shows, saves the measurements and renders the tables.
import { fileURLToPath } from 'node:url';
import { browser } from './browser/index.mjs';
import { calls } from './calls/index.mjs';
import { growth } from './growth/index.mjs';
import { PUBLISHED_LOADS } from './growth/loads.mjs';
import { http } from './http/index.mjs';
import { jobs } from './jobs/index.mjs';
import { loop } from './loop/index.mjs';
import { memory } from './memory/index.mjs';
import { processes } from './processes/index.mjs';
import { segments } from './segments/index.mjs';
import { nameFilter, parse } from './support/options.mjs';
import { tables } from './tables.mjs';

const CALLS =
  'start,serial,empty,short,long,one-core,contended,sparse,server,server-warm,busy,transfer,transfer-warm,observable,mapAsync';
const POOLS = 'rearguard,piscina,tinypool';
const OPTIONS = {
  tables: { type: 'string' },
  before: { type: 'string' },
  rounds: { type: 'string' },
  scale: { type: 'string' },
};

const saved = (name) => fileURLToPath(new URL(`../docs/assets/charts/${name}.json`, import.meta.url));

const toArgs = (options) =>
  Object.entries(options).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}=${value}`]));

export async function update(args) {
  const { tables: selection, before, ...common } = parse(args, OPTIONS);
  const benchmarks = [
    { name: 'browser', measure: browser },
    { name: 'loop', measure: loop },
    { name: 'http', measure: http, options: { before } },
    { name: 'growth', measure: growth, options: { loads: PUBLISHED_LOADS.map(({ name }) => name).join() } },
    { name: 'processes', measure: processes },
    { name: 'memory', measure: memory },
    { name: 'segments', measure: segments },
    { name: 'calls', measure: calls, options: { loads: CALLS, only: POOLS } },
    { name: 'jobs', measure: jobs, options: { only: `${POOLS},rearguard-msgpackr` } },
  ];
  for (const { name, measure, options } of benchmarks.filter(nameFilter('tables', selection, benchmarks)))
    await measure(toArgs({ ...common, ...options, save: saved(name) }));
  if (process.exitCode) console.error('A measurement failed, so the tables were left unchanged.');
  else tables();
}
