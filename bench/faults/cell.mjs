// Measures one cell of the table in a child process: `cell.mjs <peer> <fault> <once|always> <retries>`. It reports every settled task to its parent.
import { callsOn, rollCall } from '../support/roll-call.mjs';
import { BYSTANDERS, RESOURCE_LIMITS, WORKERS } from './limits.mjs';

const [peer, fault, how, retry] = process.argv.slice(2);
const { default: open } = await import(`./peers/${peer}.mjs`);
const pool = await open(fault === 'oom' ? RESOURCE_LIMITS : undefined, Number(retry));

// This listener keeps the process alive. Otherwise it would end when a pool has lost all its threads, with tasks unsettled.
process.on('message', () => undefined);

const bystander = (id) => ({ id });
const begun = new Int32Array(new SharedArrayBuffer(4));
const faulty = { id: -1, fault, begun, always: how === 'always' };
const half = BYSTANDERS / 2;
const tasks = [
  ...Array.from({ length: half }, (_, id) => bystander(id)),
  faulty,
  ...Array.from({ length: half }, (_, id) => bystander(half + id)),
];

let unsettled = tasks.length;
const startedAt = performance.now();
pool.submit(tasks, (task, end) => {
  process.send({ id: task.id, ms: performance.now() - startedAt, begun: begun[0], ...summarize(task, end) });
  unsettled--;
  if (unsettled === 0) finish();
});

function summarize(task, end) {
  if (!('error' in end)) return { done: end.value === task.id };
  const { error } = end;
  const text = typeof error?.message === 'string' ? error.message : '';
  return { done: false, name: error?.name ?? '', message: text };
}

function run(task) {
  return new Promise((resolve, reject) => {
    pool.submit([task], (_, end) => ('error' in end ? reject(end.error) : resolve(end.value)));
  });
}

/**
 * Exits without closing the pool, because the table does not show whether a pool can close.
 * The parent has the verdict before the roll call, and kills this process if a worker never answers.
 */
function finish() {
  process.send({ all: true }, async () => {
    await rollCall(WORKERS, callsOn({ run }));
    process.exit(0);
  });
}
