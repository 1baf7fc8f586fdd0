// Takes the place of `solve.mjs` in the loads with real data, so that it does not count in the size of a worker.
import simplify from 'simplify-js';
import { answeringRollCall } from '../../support/roll-call.mjs';

function simplifyRings(list) {
  if (typeof list[0]?.[0] !== 'number') return list.map(simplifyRings);
  const points = list.map(([x, y]) => ({ x, y }));
  return simplify(points, 0.01).map(({ x, y }) => [x, y]);
}

const SOLVERS = {
  table: ({ rows, query }) => rows.filter(({ Title }) => String(Title).includes(query)).slice(0, 20),
  series: (numbers) => numbers.map((number, at) => (number + (numbers[at - 1] ?? number)) / 2),
  features: ({ geometry }) => simplifyRings(geometry.coordinates),
};

export const solve = answeringRollCall(SOLVERS[process.env.BENCH_LOAD]);
