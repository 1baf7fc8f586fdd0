// Runs the pool and records what happens, for the pictures in docs/images. `node scripts/pictures/draw.mjs` draws them.
//   node scripts/pictures/record.mjs [NAME …]
import { spawn } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { workerPool } from 'rearguard';
import { natsPool } from 'rearguard/nats';
import { filter, firstValueFrom, lastValueFrom, tap } from 'rxjs';
import { startNatsServer, tie } from '../nats-server.mjs';

const WORKER = new URL('recorded.worker.mjs', import.meta.url);
const HOST = fileURLToPath(new URL('recorded-host.mjs', import.meta.url));
const CHANNELS = ['task:start', 'task:end', 'worker:ready', 'worker:lost', 'worker:stopped'];

/** Tasks a, b, c … that take so many milliseconds. */
const tasks = (...times) => times.map((ms, index) => ({ name: String.fromCharCode(97 + index), ms }));

/** The tasks with something more about one of them. */
const but = (all, name, more) => all.map((task) => (task.name === name ? { ...task, ...more } : task));

const RUNS = {
  run: () =>
    recordRun({
      tasks: but(tasks(1020, 430, 1140, 960, 780, 600, 700, 620, 560, 640, 520, 460), 'e', { diesAfterMs: 320 }),
      size: 4,
      queueCapacity: 2,
    }),

  'lost-worker': () =>
    recordRun({
      tasks: but(tasks(700, 640, 960, 560, 620, 700, 520, 640), 'b', { diesAfterMs: 440 }),
      size: 3,
      queueCapacity: 2,
    }),

  'slow-consumer': () =>
    recordRun({
      tasks: tasks(80, ...Array(21).fill(150)),
      size: 2,
      queueCapacity: 1,
      resultCapacity: 2,
      consumeMs: (task) => (task < 'l' ? 30 : 300),
    }),

  'lost-host': () =>
    recordHosts({ tasks: tasks(...Array(10).fill(600)), hosts: 2, killAfterMs: 1_000, ackWait: 1_000 }),
};

/** Runs a mission and returns its events. Time begins when every worker is ready and the first task is taken. */
async function recordRun({ tasks, size, consumeMs, ...options }) {
  const events = [];
  let begin = performance.now();
  const note = (event, details) => events.push({ ms: Math.round(performance.now() - begin), event, ...details });
  const listeners = CHANNELS.map((event) => [
    `rearguard:${event}`,
    ({ task, workerId, ranMs }) =>
      note(event, { task: task?.name, worker: workerId, ranMs: ranMs && Math.round(ranMs) }),
  ]);
  for (const [channel, listener] of listeners) subscribe(channel, listener);

  const run$ = workerPool({
    async *scheduler() {
      await firstValueFrom(run$.status$.pipe(filter(({ workers }) => workers.every(({ state }) => state === 'idle'))));
      begin = performance.now();
      events.length = 0;
      for (let worker = 1; worker <= size; worker++) {
        note('worker:starting', { worker });
        note('worker:ready', { worker });
      }
      for (const task of tasks) {
        note('task:taken', { task: task.name });
        yield task;
      }
    },
    worker: WORKER,
    size,
    batch: 1,
    async processResult(task) {
      note('result', { task });
      if (!consumeMs) return;
      await sleep(consumeMs(task));
      note('consumed', { task });
    },
    ...options,
  });
  const seen = new Set();
  const states = run$.quorum$.subscribe(({ members }) => {
    for (const { id, kind, state } of members) {
      if (kind !== 'worker' || seen.has(id)) continue;
      seen.add(id);
      if (state === 'starting') note('worker:starting', { worker: Number(id.slice('worker-'.length)) });
    }
  });
  await lastValueFrom(run$);
  note('complete');
  states.unsubscribe();
  for (const [channel, listener] of listeners) unsubscribe(channel, listener);
  return events;
}

/** Runs a mission on host processes, kills the first of them, and returns the events of all. */
async function recordHosts({ tasks, hosts, killAfterMs, ackWait }) {
  const server = await startNatsServer();
  const events = [];
  let begin = Date.now();
  const note = (event, details, now = Date.now()) => events.push({ ms: now - begin, event, ...details });
  const children = Array.from({ length: hosts }, (_, index) => {
    const host = index + 1;
    const child = spawn(process.execPath, [HOST, server.url], { stdio: ['ignore', 'pipe', 'inherit'] });
    tie(child);
    createInterface({ input: child.stdout }).on('line', (line) => {
      const { now, event, task, worker } = JSON.parse(line);
      note(event, { task, host, worker: `${host}.${worker}` }, now);
    });
    return { child, exited: once(child, 'close') };
  });
  const run$ = natsPool({
    connection: server.url,
    name: 'recorded',
    async *scheduler(from) {
      await firstValueFrom(run$.status$.pipe(filter(({ workers }) => workers.length === hosts)));
      const workers = children.flatMap((_, index) => [`${index + 1}.1`, `${index + 1}.2`]);
      begin = Date.now();
      events.length = 0;
      for (const worker of workers) {
        note('worker:starting', { worker });
        note('worker:ready', { worker });
      }
      setTimeout(() => {
        note('host:lost', { host: 1 });
        children[0].child.kill('SIGKILL');
      }, killAfterMs);
      for (const task of tasks.slice(from)) {
        note('task:taken', { task: task.name });
        yield task;
      }
    },
    ackWait,
  });
  await lastValueFrom(run$.pipe(tap((task) => note('result', { task }))));
  await Promise.all(children.map(({ exited }) => exited));
  note('complete');
  await server.close();
  return events.sort((a, b) => a.ms - b.ms);
}

const names = process.argv.slice(2);
for (const [name, record] of Object.entries(RUNS)) {
  if (names.length > 0 && !names.includes(name)) continue;
  const events = await record();
  const lines = events.map((event) => `  ${JSON.stringify(event, null, 1).replaceAll(/\n */g, ' ')}`);
  const text = `[\n${lines.join(',\n')}\n]\n`;
  writeFileSync(new URL(`../../docs/images/${name}.json`, import.meta.url), text);
  console.log(`docs/images/${name}.json: ${events.length} events`);
}
