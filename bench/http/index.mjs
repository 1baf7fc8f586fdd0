// The response times of an HTTP server while an import runs beside it. Each measurement runs in a new process.
import { compare } from '../support/compare.mjs';

/** Sending tasks ahead trades response time for throughput, so each peer runs with and without. */
const configurationsOf = (pool) => [
  { name: pool, label: pool, pool },
  { name: `${pool}-8`, label: `${pool}, 8 tasks per worker`, pool, env: { BENCH_TASKS_PER_WORKER: '8' } },
];

const LOAD = {
  name: 'import',
  title: 'Answer HTTP requests during an import',
  contestants: [
    { name: 'rearguard', label: 'rearguard', pool: 'rearguard' },
    ...['piscina', 'tinypool'].flatMap(configurationsOf),
  ],
};

export const http = (args) => compare(new URL('./server.mjs', import.meta.url), [LOAD], args);
