// The work queue and `remote`, against sandboxed BullMQ and with more consumers.
// Each measurement has a new server and new consumers, all on this machine. After a warm-up with a tenth of the tasks,
// the time runs from the first task until the queue is empty, or the `remote` pipeline has completed. Faster systems
// get more tasks, so the ratios compare tasks per second. BullMQ uses worker threads, `addBulk` and `removeOnComplete`.
// Both servers write to files, and neither waits for the disk. The exit code is 1 if a target of loads.mjs is missed.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import Table from 'cli-table3';
import { findNatsServer, NO_SERVER } from '../../test/support/nats/nats-server.mjs';
import { fail, parseOptions } from '../support/options.mjs';
import { formatRatio, medianOf } from '../support/print.mjs';
import { note } from '../support/progress.mjs';
import { relativeScore } from '../support/statistics.mjs';
import { LOADS } from './loads.mjs';
import { SYSTEMS } from './systems.mjs';

export async function distributed(args) {
  if (args.some((arg) => arg.startsWith('--before'))) fail('--before is not supported by this benchmark');
  const { loads, rounds, scale, save } = parseOptions(['--rounds', '1', ...args], LOADS);
  const version = findNatsServer().version ?? fail(NO_SERVER);
  console.log(`Node ${process.version}, nats-server ${version}, ${availableParallelism()} cores for all processes.\n`);
  const report = {};
  for (const load of loads.filter(({ contestants }) => contestants.length > 0)) {
    const rows = load.contestants.map((contestant) => ({ ...contestant, results: [] }));
    for (let round = 1; round <= rounds; round++)
      for (const row of rows) {
        note(`${load.name}: round ${round} of ${rounds}: ${row.name}`);
        row.results.push(await measure(load, row, scale));
      }
    note('');
    print(load, rows);
    report[load.name] = rows;
  }
  if (save) writeFileSync(save, `${JSON.stringify(report, null, 1)}\n`);
}

/** Takes one measurement with a new server and new consumers. */
async function measure({ size, leadingTasks = [], tasks: tasksFor }, contestant, scale) {
  const { callers = 1, concurrencyPerWorker } = contestant;
  const { startServer, connect } = SYSTEMS[contestant.system];
  const server = await startServer();
  const consumers = Array.from({ length: contestant.consumers }, () =>
    fork(new URL('./consumer.mjs', import.meta.url), [contestant.system, server.port, size]),
  );
  const exits = consumers.map((consumer) => once(consumer, 'exit'));
  const crashed = Promise.race(exits).then(() =>
    Promise.reject(new Error(`a consumer of ${contestant.name} has exited`)),
  );
  const unlessCrashed = (promise) => Promise.race([promise, crashed]);
  const replies = () => unlessCrashed(Promise.all(consumers.map((consumer) => once(consumer, 'message'))));
  try {
    await replies();
    const caller = await connect(server.port, concurrencyPerWorker);
    const solve = (tasks) => unlessCrashed(Promise.all(Array.from({ length: callers }, () => caller.solve(tasks))));
    const tasks = tasksFor(contestant, scale);
    const warmUp = [...leadingTasks, ...tasks.slice(0, tasks.length / 10)];
    await solve(warmUp);
    const start = performance.now();
    await solve([...leadingTasks, ...tasks]);
    const seconds = (performance.now() - start) / 1_000;
    for (const consumer of consumers) consumer.send('call the roll');
    await replies();
    await caller.close();
    return { tasks: callers * tasks.length, seconds, rate: (callers * tasks.length) / seconds };
  } finally {
    for (const consumer of consumers) consumer.kill('SIGKILL');
    await Promise.all([...exits, server.close()]);
  }
}

function print({ name, title }, rows) {
  const table = new Table({
    head: ['', 'consumers', 'tasks', 'seconds', 'tasks/s', 'ratio', 'target'],
    colAligns: ['left', 'right', 'right', 'right', 'right'],
    style: { head: [], border: [], compact: true },
  });
  for (const row of rows) {
    const figures = ['tasks', 'seconds', 'rate'].map((metric) => medianOf(row, metric));
    const baseline = rows.find((other) => other.name === row.baseline);
    table.push([row.name, row.consumers, ...figures, ...(baseline ? verdict(row, baseline) : ['', ''])]);
  }
  console.log(`${name}: ${title}\n${table}\n`);
}

function verdict(row, baseline) {
  const ratio = relativeScore(row, baseline, 'rate', true);
  const isMet = ratio >= row.target;
  if (!isMet) process.exitCode = 1;
  return [`${formatRatio(ratio)} ${baseline.name}`, `${row.target} ×: ${isMet ? 'met' : 'MISSED'}`];
}
