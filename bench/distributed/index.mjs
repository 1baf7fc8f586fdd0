// How many empty tasks a second pass through the work queue, `remote` and BullMQ. bench/RESULTS.md has the method.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { machine, saveReport } from '../support/compare.mjs';
import { fail, parseOptions } from '../support/options.mjs';
import { note } from '../support/progress.mjs';
import { fleetVersions } from '../support/versions.mjs';
import { LOADS } from './loads.mjs';
import { SYSTEMS } from './systems.mjs';
import { distributedTable } from './table.mjs';

const SIZE = 2;

export async function distributed(args) {
  if (args.some((arg) => arg.startsWith('--before'))) fail('--before is not supported by this benchmark');
  const { loads, rounds, scale, save } = parseOptions(args, LOADS);
  const report = { ...machine(), runtime: fleetVersions(), rounds, scale, loads: [] };
  for (const { name, title, contestants } of loads) {
    const rows = contestants.map(({ name, label }) => ({ name, label, results: [] }));
    for (let round = 1; round <= rounds; round++)
      for (const [at, contestant] of contestants.entries()) {
        note(`${name}: round ${round} of ${rounds}: ${contestant.name}`);
        rows[at].results.push(await measure(contestant, scale));
      }
    report.loads.push({ name, title, rows });
  }
  note('');
  console.log(distributedTable(report));
  if (save) saveReport(save, report);
}

/** Takes one measurement with a new server and a new consumer. */
async function measure({ name, system, count, callers = 1, concurrencyPerWorker }, scale) {
  const { startServer, connect } = SYSTEMS[system];
  const server = await startServer();
  const consumer = fork(new URL('./consumer.mjs', import.meta.url), [system, server.port, SIZE]);
  const exited = once(consumer, 'exit');
  const crashed = exited.then(() => Promise.reject(new Error(`the consumer of ${name} has exited`)));
  const unlessCrashed = (promise) => Promise.race([promise, crashed]);
  const reply = () => unlessCrashed(once(consumer, 'message'));
  try {
    await reply();
    const caller = await connect(server.port, concurrencyPerWorker);
    const solve = (tasks) => unlessCrashed(Promise.all(Array.from({ length: callers }, () => caller.solve(tasks))));
    const tasks = Array(Math.ceil(count * scale)).fill(0);
    await solve(tasks.slice(0, tasks.length / 10));
    const start = performance.now();
    await solve(tasks);
    const seconds = (performance.now() - start) / 1_000;
    consumer.send('call the roll');
    await reply();
    await caller.close();
    return { tasks: callers * tasks.length, rate: (callers * tasks.length) / seconds };
  } finally {
    consumer.kill('SIGKILL');
    await Promise.all([exited, server.close()]);
  }
}
