// Measures what many hosts cost their controller. `natsPool` and `serveWorkers` are real; the server and the workers are inline, and time is virtual.
//   npm run bench -- scale [--hosts 1000] [--workers 64] [--with ordered|key|timeout|affinity] [--json]
import { parseArgs } from 'node:util';
import Table from 'cli-table3';
import { take } from 'rxjs';
import { natsPool, serveWorkers } from '../../dist/node/nats.js';
import { inlineNats, inlineWorker } from '../../dist/node/testing.js';
import { importSource } from '../sources.mjs';
import { Simulation } from './simulation.mjs';

const { oneOf, wholeNumber } = await importSource('addons/command/command-line');

/** A task takes from half to one and a half times this. */
const TASK_MS = 4_000;
const TASKS_PER_WORKER = 2;
const FEATURES = { ordered: true, key: (task) => task, timeout: 60_000, affinity: (task) => task % 1_000 };

export async function scale(args) {
  const text = { type: 'string' };
  const { values } = parseArgs({
    args,
    options: { hosts: text, workers: text, with: text, json: { type: 'boolean' } },
  });
  const hosts = wholeNumber(values.hosts ?? '1000', 'hosts', 2);
  const workers = wholeNumber(values.workers ?? '64', 'workers');
  const feature = values.with === undefined ? undefined : oneOf(...Object.keys(FEATURES))(values.with, 'with');
  const options = feature && { [feature]: FEATURES[feature] };
  const simulation = new Simulation();
  await simulate(simulation, Math.min(hosts, 20), workers, options); // compiles what is measured below
  const run = { node: process.version, hosts, workers, ...(await simulate(simulation, hosts, workers, options)) };
  if (values.json) console.log(JSON.stringify(run, null, 2));
  else print(run);
  if (!run.isExact) process.exitCode = 1;
}

async function simulate(simulation, hostCount, size, options) {
  const nats = inlineNats({ delay: 1 });
  const slots = hostCount * size;
  const deliveries = new Uint8Array(slots * TASKS_PER_WORKER);
  const seen = { begun: 0, done: 0, isComplete: false };
  const worker = inlineWorker((task) => {
    seen.begun++;
    return new Promise((resolve) => simulation.schedule(() => resolve(task), TASK_MS / 2 + ((task * 7919) % TASK_MS)));
  });
  const connection = simulation.timedConnection(nats);
  const pool$ = natsPool({
    connection,
    name: 'scale',
    scheduler: [...deliveries.keys()],
    ...options,
  });
  pool$.pause();
  pool$.subscribe({
    next(task) {
      deliveries[task]++;
      seen.done++;
    },
    complete: () => Object.assign(seen, { isComplete: true }),
  });
  await simulation.run(1_000);

  const phases = [];
  const phase = async (what, unit, count, act) => {
    const [ms, done] = [simulation.controllerMs, seen.done];
    await act();
    phases.push({ what, unit, count: count ?? seen.done - done, ms: simulation.controllerMs - ms });
  };
  const hosts = Array.from({ length: hostCount }, (_, at) =>
    serveWorkers({ connection: nats, name: 'scale', host: `host-${at}`, worker, size }),
  );
  await phase('all hosts join at once', 'hosts', hostCount, () => simulation.run(400));
  await phase('signs of life', 'seconds', 2, () => simulation.run(2_000));
  await phase('every worker gets a task', 'tasks', slots, () => {
    simulation.timed(() => pool$.resume())();
    return simulation.run(TASK_MS, () => seen.begun >= slots);
  });
  await phase('a result comes, the next task goes', 'tasks', undefined, () =>
    simulation.run(10 * TASK_MS, () => seen.done >= slots),
  );
  await phase('the status is read', 'times', 10, () => {
    for (let time = 0; time < 10; time++) simulation.timed(() => pool$.status$.pipe(take(1)).subscribe())();
  });
  await phase('a tenth of the hosts die, the run ends', 'tasks', undefined, () => {
    for (let at = 0; at < hostCount; at += 10) nats.host(`host-${at}`).kill();
    return simulation.run(100 * TASK_MS, () => seen.isComplete);
  });
  for (const host of hosts) host.close();
  await simulation.run(10 * TASK_MS);
  return { phases, isExact: seen.isComplete && deliveries.every((count) => count === 1) };
}

function print({ node, hosts, workers, phases, isExact }) {
  const number = (value) => Math.round(value).toLocaleString('en');
  const table = new Table({
    head: ['', '', 'controller ms', 'µs each'],
    colAligns: ['left', 'right', 'right', 'right'],
    style: { head: [], border: [], compact: true },
  });
  for (const { what, unit, count, ms } of phases)
    table.push([what, `${number(count)} ${unit}`, number(ms), number((ms * 1_000) / count)]);
  console.log(table.toString());
  const verdict = isExact
    ? 'The run completed, and every result came once'
    : 'WRONG: the run did not complete, or results are missing or doubled';
  console.log(`${number(hosts)} hosts × ${workers} workers, Node ${node}. ${verdict}.`);
}
