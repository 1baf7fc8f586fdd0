// Compares rearguard on NATS with the bare client, with BullMQ on Redis, or with another build. bench/README.md has the options.
import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { findNatsServer, NO_SERVER } from '../../scripts/nats-server.mjs';
import { NO_REDIS, redisVersion } from '../../test/support/redis-server.mjs';
import { bare } from './bare.mjs';
import { printNats } from './print.mjs';
import { rearguard } from './rearguard.mjs';
import { rowsFor } from './rows.mjs';

const ENGINES = {
  rearguard: ({ delayMs }) => rearguard(fileURLToPath(new URL('../..', import.meta.url)), delayMs),
  before: ({ before, delayMs }) => rearguard(resolve(before), delayMs),
  bare: ({ delayMs }) => bare(delayMs),
  bullmq: async () => (await import('./bullmq.mjs')).bullmq,
};

const OPTIONS = {
  json: { type: 'boolean' },
  rows: { type: 'string' },
  only: { type: 'string' },
  before: { type: 'string' },
  runs: { type: 'string', default: '3' },
  ms: { type: 'string', default: '1000' },
  delay: { type: 'string', default: '0' },
  'ack-wait': { type: 'string', default: '3000' },
};

export async function nats(args) {
  let chosen;
  try {
    chosen = choose(parseArgs({ args, options: OPTIONS }).values);
  } catch (error) {
    console.error(error.message);
    process.exitCode = 2;
    return;
  }
  const { facts, rows, only, json } = chosen;
  const figures = [];
  for (const { name: row, measure, measureAll, beside } of rows) {
    const names = [...beside, 'rearguard'].filter((name) => only.includes(name));
    const engines = await Promise.all(names.map(async (name) => ({ name, ...(await ENGINES[name](facts)) })));
    for (let run = 1; run <= facts.runs; run++) {
      note(`${row}, run ${run} of ${facts.runs}`);
      const values = await measureAll?.(engines, facts);
      // The engines take turns, so that a machine that slows down affects both.
      for (const [at, engine] of engines.entries())
        figures.push({ engine: engine.name, row, value: values?.[at] ?? (await measure(engine, facts)) });
    }
  }
  note('');
  if (json) console.log(JSON.stringify({ ...facts, figures }, null, 2));
  else if (!printNats(facts, rows, figures)) process.exitCode = 1;
}

/** Checks the options, and that all is installed. */
function choose(values) {
  const whole = (name, least) => {
    const number = Number(values[name]);
    if (Number.isSafeInteger(number) && number >= least) return number;
    throw new Error(`--${name} must be a whole number from ${least}: got ${values[name]}`);
  };
  const among = (option, names) =>
    values[option]?.split(',').flatMap((word) => {
      const found = names.filter((name) => name === word || name.startsWith(`${word}-`));
      if (found.length === 0) throw new Error(`--${option} takes ${names.join(', ')}: got ${word}`);
      return found;
    }) ?? names;

  const { before, json } = values;
  const facts = {
    node: process.version,
    processors: availableParallelism(),
    nats: findNatsServer().version,
    redis: redisVersion(),
    before,
    runs: whole('runs', 1),
    forMs: whole('ms', 100),
    delayMs: whole('delay', 0),
    ackWaitMs: whole('ack-wait', 500),
  };
  // The delay is not put in front of Redis.
  const rivals = facts.delayMs > 0 ? ['bare'] : ['bare', 'bullmq'];
  const only = among('only', ['rearguard', ...rivals, ...(before ? ['before'] : [])]);
  const offered = rowsFor(facts);
  const names = among(
    'rows',
    offered.map(({ name }) => name),
  );
  const rows = offered
    .filter(({ name }) => names.includes(name))
    .map((row) => ({ ...row, beside: row.others.filter((name) => only.includes(name)) }));
  checkInstalled(facts, rows);
  return { facts, rows, only, json };
}

function checkInstalled({ nats: server, redis, before }, rows) {
  if (!server) throw new Error(NO_SERVER);
  if (before && !existsSync(resolve(before, 'dist/node/nats.js')))
    throw new Error(`--before must be a checkout of rearguard that has been built: got ${before}`);
  if (!rows.some(({ beside }) => beside.includes('bullmq'))) return;
  if (!redis) throw new Error(`${NO_REDIS} (or --only rearguard,bare)`);
  if (!existsSync(new URL('../node_modules/bullmq', import.meta.url)))
    throw new Error('BullMQ is not installed: npm ci --prefix bench (or --only rearguard,bare)');
}

/** Shows on one line of the terminal what is being measured. */
function note(text) {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001b[2K${text}`);
}
