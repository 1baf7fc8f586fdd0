// Measures the benchmarks that the documentation shows, saves the measurements and renders the tables.
import { fileURLToPath } from 'node:url';
import { calls } from './calls/index.mjs';
import { distributed } from './distributed/index.mjs';
import { jobs } from './jobs/index.mjs';
import { loop } from './loop/index.mjs';
import { network } from './network/index.mjs';
import { pipeline } from './pipeline/index.mjs';
import { processes } from './processes/index.mjs';
import { nameFilter, parse } from './support/options.mjs';
import { tables } from './tables.mjs';

const CALLS =
  'start,serial,empty,short,long,one-core,contended,sparse,server,server-warm,busy,http,transfer,transfer-warm,observable,mapAsync';
const POOLS = 'rearguard,piscina,tinypool';
const OPTIONS = {
  tables: { type: 'string' },
  rounds: { type: 'string' },
  scale: { type: 'string' },
};

const saved = (name) => fileURLToPath(new URL(`../docs/assets/charts/${name}.json`, import.meta.url));

const toArgs = (options) =>
  Object.entries(options).flatMap(([name, value]) => (value === undefined ? [] : [`--${name}=${value}`]));

export async function update(args) {
  const { tables: selection, ...common } = parse(args, OPTIONS);
  const benchmarks = [
    { name: 'loop', measure: loop, options: common },
    { name: 'jobs', measure: jobs, options: { ...common, only: `${POOLS},rearguard-msgpackr` } },
    { name: 'calls', measure: calls, options: { ...common, loads: CALLS, only: POOLS } },
    { name: 'network', measure: network, options: common },
    { name: 'distributed', measure: distributed, options: common },
    { name: 'pipeline', measure: pipeline },
    { name: 'processes', measure: processes, options: common },
  ];
  for (const { name, measure, options } of benchmarks.filter(nameFilter('tables', selection, benchmarks)))
    await measure(toArgs({ ...options, save: saved(name) }));
  if (process.exitCode) console.error('A measurement failed, so the tables were left unchanged.');
  else tables();
}
