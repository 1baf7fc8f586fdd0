import { times } from '../speed/print.mjs';
import { summary } from '../speed/statistics.mjs';
import { atLeast, finished, KEEPS_SPEED } from '../speed/targets.mjs';
import { OWN, THREADS } from './contestants.mjs';
import { LOADS } from './loads.mjs';

const MOST_SHARE = 1.2;
const MOST_HEAP_MB = 1;
/** The size of a young generation. */
const MOST_RSS_MB = 16;

const PEERS = LOADS.flatMap(({ contestants }) => contestants)
  .map(({ name }) => name)
  .filter((name) => name !== OWN.name && name !== THREADS.name);
const BEST = 'the best other pool';
const OWN_THREADS = 'our own threads';

/** Judges the row of rearguard without the others. */
const alone = (load, required, judged) => ({
  load,
  required,
  measure({ rows }) {
    const mine = finished(rows).find(({ name }) => name === OWN.name);
    return mine && judged(mine);
  },
});

export const TARGETS = [
  KEEPS_SPEED,
  atLeast('tiny', 10, BEST, PEERS),
  atLeast('tiny', 0.4, OWN_THREADS, [THREADS.name]),
  atLeast('1ms', 1, BEST, PEERS),
  atLeast('1ms', 0.97, OWN_THREADS, [THREADS.name]),
  atLeast('64kB', 1, BEST, PEERS),
  { ...atLeast('run-1', 1, BEST, PEERS), required: `p50 not above ${BEST}` },
  alone('crash', `the task begins again in under ${MOST_SHARE} × the start of a pool`, (row) => {
    const { median } = summary(row, 'share');
    return { holds: median < MOST_SHARE, text: times(median) };
  }),
  alone(
    'recycled',
    `nothing is left, the heap grows by < ${MOST_HEAP_MB} MB, all memory by < ${MOST_RSS_MB} MB`,
    ({ results: [{ left, heapMb, rssMb, names }] }) => ({
      holds: left === 0 && heapMb < MOST_HEAP_MB && rssMb < MOST_RSS_MB,
      text: left === 0 ? `${heapMb.toFixed(1)} MB, ${rssMb.toFixed(1)} MB` : names.slice(0, 3).join(', '),
    }),
  ),
];
