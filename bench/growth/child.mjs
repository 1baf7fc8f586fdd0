// Runs one load beside few others and beside many, and prints the measurements: `child.mjs <load> rearguard <scale>`.
import { report } from '../support/measurement.mjs';
import { GUARDS } from './guards.mjs';
import { LOADS } from './loads.mjs';
import { PUBLISHED } from './published.mjs';

/** The best of these counts, because the first warms up. */
const RUNS_BESIDE_FEW = 3;

const [loadName, , scale] = process.argv.slice(2);
const load = LOADS.find(({ name }) => name === loadName);
const measure = PUBLISHED[loadName] ?? GUARDS[loadName];
const { few } = load;
const many = Math.ceil(load.many * Number(scale));

let fewUs = Infinity;
for (let run = 0; run < RUNS_BESIDE_FEW; run++) fewUs = Math.min(fewUs, (await measure(few)).mainUs);
const { mainUs: manyUs, totalUs } = await measure(many);
report({ few, many, fewUs, manyUs, growth: manyUs / fewUs, totalUs });
