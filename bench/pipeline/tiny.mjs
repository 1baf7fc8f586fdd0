// Tiny tasks through one pool or two, in a child process: `tiny.mjs <pipe> <tasks>`.
import { from, map } from 'rxjs';
import { callsOn, rollCall } from '../support/roll-call.mjs';

// `BENCH_BUILD` is the URL of the checkout that `--before` names.
const { createPool, pullFrom, solveWith } = await import(`${process.env.BENCH_BUILD ?? '../..'}/dist/node/index.js`);

const [name, count] = process.argv.slice(2);
const open = () => createPool(new URL('./tiny.worker.mjs', import.meta.url), { size: 2 });
const pools = name === 'two' ? [open(), open()] : [open()];

const same = map((n) => n);
const PIPES = {
  one: (tasks) => pullFrom(tasks).pipe(solveWith(pools[0]), same),
  pushed: (tasks) => pullFrom(from(tasks), { overflow: { strategy: 'buffer' } }).pipe(solveWith(pools[0]), same),
  two: (tasks) => pullFrom(tasks).pipe(solveWith(pools[0]), same, solveWith(pools[1])),
};

function* numbers(total) {
  for (let n = 0; n < total; n++) yield n;
}

async function measure(total) {
  let sum = 0;
  const [beganAt, used] = [performance.now(), process.cpuUsage()];
  await PIPES[name](numbers(total)).forEach((n) => {
    sum += n;
  });
  const [ms, { user, system }] = [performance.now() - beganAt, process.cpuUsage(used)];
  if (sum !== (total * (total - 1)) / 2 + total * pools.length) throw new Error(`the sum is wrong: ${sum}`);
  return { rate: (total / ms) * 1000, cpuUs: (user + system) / total };
}

// The workers start meanwhile.
await measure(Number(count) / 10);
console.log(JSON.stringify(await measure(Number(count))));
for (const pool of pools) await rollCall(2, callsOn(pool));
await Promise.all(pools.map((pool) => pool.close()));
