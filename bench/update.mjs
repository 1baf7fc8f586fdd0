// Measures the calls and jobs that the documentation shows, saves the measurements and renders the tables.
import { fileURLToPath } from 'node:url';
import { calls } from './calls/index.mjs';
import { jobs } from './jobs/index.mjs';
import { tables } from './tables.mjs';

const CALLS = 'start,serial,sparse,server,busy,transfer,observable,mapAsync';
const POOLS = 'rearguard,piscina,tinypool';

const saved = (name) => fileURLToPath(new URL(`../docs/assets/charts/${name}.json`, import.meta.url));

export async function update(args) {
  await calls([...args, '--loads', CALLS, '--only', POOLS, '--save', saved('calls')]);
  await jobs([...args, '--only', `${POOLS},rearguard-msgpackr`, '--save', saved('jobs')]);
  if (process.exitCode) console.error('A measurement failed, so the tables were left unchanged.');
  else tables();
}
