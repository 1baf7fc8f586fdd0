// Serves requests during an import with one pool and prints the measurements: `server.mjs <load> <pool> <scale>`.
import { fork } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { piscinaLike } from '../jobs/pools/piscina-like.mjs';
import { report, settle, startClocks } from '../support/measurement.mjs';
import { rollCall } from '../support/roll-call.mjs';
import { percentile } from '../support/statistics.mjs';

const SIZE = 2;
const ROWS = 30_000;
const MOVIES = new URL('../node_modules/vega-datasets/data/movies.json', import.meta.url);
/** Hashing this takes about 50 µs, like a synchronous insert. */
const FILLER = Buffer.alloc(28_000);

const [, poolName, scale] = process.argv.slice(2);
const lines = JSON.parse(readFileSync(MOVIES, 'utf8')).map((movie) => JSON.stringify(movie));

function* rows(count) {
  for (let at = 0; at < count; at++) yield lines[at % lines.length];
}

const inserted = { results: 0, sum: 0 };
function insert({ year }) {
  createHash('md5').update(FILLER).digest();
  inserted.results++;
  inserted.sum += year;
}

async function openPool() {
  if (poolName === 'rearguard') {
    const { open } = await import('../jobs/pools/rearguard.mjs');
    return open(SIZE, new URL('./rearguard.worker.mjs', import.meta.url));
  }
  const { default: Pool } = await import(poolName);
  return piscinaLike(Pool)(SIZE, {
    filename: new URL('./solver.mjs', import.meta.url).href,
    concurrentTasksPerWorker: Number(process.env.BENCH_TASKS_PER_WORKER ?? 1),
  });
}

const pool = await openPool();
await rollCall(SIZE, pool.run);
await pool.run(rows(SIZE), () => {});

const server = createServer({ keepAliveTimeout: 0 }, (_, response) => response.end('ok')).listen(0, '127.0.0.1');
await once(server, 'listening');
const client = fork(new URL('./client.mjs', import.meta.url), [server.address().port]);
client.on('exit', (code, signal) => {
  if (code !== 0) throw new Error(`The client ended with ${signal ?? `code ${code}`}`);
});
await once(client, 'message');
await settle();

client.send('start');
await once(server, 'request');
const readClocks = startClocks();
await pool.run(rows(ROWS * Number(scale)), insert);
const clocks = readClocks();
client.send('stop');
const [latencies] = await once(client, 'message');

client.disconnect();
await Promise.all([once(client, 'exit'), pool.close()]);
report({
  ...clocks,
  ...inserted,
  p50Ms: percentile(latencies, 50),
  p99Ms: percentile(latencies, 99),
  requests: latencies.length,
});
