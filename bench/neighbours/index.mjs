// Measures how long quick calls wait for slow neighbours. The options are those of the speed benchmark.
//   npm run bench -- neighbours [--loads instant-threads,priority] [--only rearguard] [--rounds 5]
import { choose } from '../speed/choose.mjs';
import { compare } from '../speed/compare.mjs';
import { summary } from '../speed/statistics.mjs';
import { finished } from '../speed/targets.mjs';
import { LOADS } from './loads.mjs';

/** The worst round counts, because the limit is promised for every call. */
const TARGETS = LOADS.map(({ name: load, metrics: [metric], limitMs }) => ({
  load,
  required: `no call takes more than ${limitMs} ms`,
  measure({ rows }) {
    const mine = finished(rows).find(({ name }) => name === 'rearguard');
    if (!mine) return undefined;
    const { max } = summary(mine, metric);
    return { holds: max <= limitMs, text: `${max.toFixed(1)} ms` };
  },
}));

export async function neighbours(args) {
  const plan = choose(args, LOADS);
  if (plan) await compare(plan, TARGETS);
}
