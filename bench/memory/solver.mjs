// The worker file of both pools.
import { answeringRollCall } from '../support/roll-call.mjs';

const AIRPORTS = ['ATL', 'BOS', 'DEN', 'DFW', 'JFK', 'LAX', 'ORD', 'SEA', 'SFO'];

function parseBirdStrike(line) {
  const [airport, aircraft, damage, date, operator, state, phase, size, species, time, ...numbers] = line.split(',');
  const [other, repair, total, speed] = numbers.map(Number);
  return { airport, aircraft, damage, date, operator, state, phase, size, species, time, other, repair, total, speed };
}

const flight = (id) => ({
  id,
  date: `2001/01/${id % 28} 10:${id % 60}`,
  delay: id % 97,
  origin: AIRPORTS[id % AIRPORTS.length],
});

/** Memory counts as resident only once it has been written to. */
const filledBuffer = (length) => new Uint8Array(length).fill(1);

const SOLVERS = {
  lines: (lines) => lines.map(parseBirdStrike),
  '100kb': filledBuffer,
  '1mb': filledBuffer,
  tables: (length) => Array.from({ length }, (_, id) => flight(id)),
};

export default answeringRollCall(SOLVERS[process.env.BENCH_LOAD]);
