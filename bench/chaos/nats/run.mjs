// Runs one seed: starts servers, a publisher and consumers on machines of their own, strikes as planned, and judges.
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { judgeQueue } from './judge.mjs';
import { judgeProgress } from './judge-progress.mjs';
import { follow, now, write } from './log.mjs';
import { openNetwork } from './network.mjs';
import { startProcess } from './processes.mjs';
import { startServers } from './servers.mjs';

const KEPT = fileURLToPath(new URL('../../../build/chaos-nats', import.meta.url));
const CONSUMERS = ['consumer-a', 'consumer-b'];
/** So long is a recovery or the end waited for. It is well above the limit, to show by how much that was missed. */
const WAIT_TIMEOUT_MS = 45_000;

/**
 * `settings` are those of `settingsOf`, and `plan` is that of `planOf`. `tell` hears of each fault.
 * `complaints` is empty if every promise was kept. Otherwise `logs` is the folder that has what all processes wrote.
 */
export async function runSeed(settings, plan, tell = (_what) => undefined) {
  const startedAt = now();
  const serverNames = Array.from({ length: settings.servers }, (_, at) => `server-${at}`);
  const { machines, close } = await openNetwork([...serverNames, ...CONSUMERS, 'publisher']);
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-chaos-'));
  let world;
  try {
    const servers = await startServers(serverNames.map((name) => machines[name]));
    world = new World({ ...settings, folder, url: servers.url }, machines, servers);
    const verdict = await world.play(plan, tell);
    const logs = verdict.complaints.length > 0 ? keep(folder, servers, settings) : undefined;
    return { ...verdict, logs, seconds: (now() - startedAt) / 1_000 };
  } finally {
    await world?.close();
    await close();
    rmSync(folder, { recursive: true, force: true });
  }
}

function keep(folder, servers, { seed }) {
  for (const [at, { log }] of servers.nodes.entries()) write(folder, `server-${at}.log`, log.join('\n'));
  const kept = join(KEPT, `seed-${seed}-${process.pid}`);
  cpSync(folder, kept, { recursive: true });
  return kept;
}

class World {
  /** All that were ever started. */
  processes = [];
  consumers = [];
  publisher;
  faults = [];
  files = new Map();

  constructor(settings, machines, servers) {
    this.settings = settings;
    this.machines = machines;
    this.servers = servers;
  }

  async play(plan, tell) {
    await Promise.all([...CONSUMERS.map((_, at) => this.startConsumer(at)), this.startPublisher()]);
    let idle = await this.recover();
    for (const [at, fault] of plan.entries()) {
      if (idle.length > 0 || this.hasFailed()) break;
      await pause(fault.afterMs);
      tell(`fault ${at + 1} of ${plan.length}, ${fault.kind}`);
      await this.strike(fault);
      if (!plan[at + 1]?.isHasty) idle = await this.recover();
    }
    const until = now();
    if (idle.length === 0) await this.finish();
    return this.judge(until, idle);
  }

  async strike({ kind, forMs, share }) {
    const [how, whom] = kind.split('-');
    const { servers, publisher } = this;
    const hasMajority = whom === 'server' && servers.nodes.length > 1 && (await servers.becomesWhole());
    const consumer = Math.floor(share * CONSUMERS.length);
    const client = [publisher, ...this.consumers][Math.floor(share * (CONSUMERS.length + 1))];
    const server =
      whom === 'server' ? await (how === 'split' ? servers.serving(client.machine) : servers.leader(share)) : 0;
    const name = {
      consumer: this.consumers[consumer].name,
      publisher: publisher.name,
      server: `server-${server}`,
      all: 'all',
    }[whom];
    const fault = {
      what: `${how} ${name} for ${(forMs / 1_000).toFixed(1)} s`,
      blocks: !(whom === 'consumer' || hasMajority),
      from: now(),
    };
    this.write('faults', `${new Date().toISOString()} ${fault.from} ${fault.what}${fault.blocks ? ', blocks' : ''}`);
    if (how === 'split') {
      const heal = await servers.split(server);
      await pause(forMs);
      await heal();
    } else if (how === 'cut') {
      const machine =
        { consumer: this.consumers[consumer].machine, publisher: publisher.machine }[whom] ?? this.machines[name];
      await machine.cut();
      await pause(forMs);
      await machine.heal();
    } else {
      const those = (which, one, all) => (whom === 'all' ? all : whom === which ? [one] : []);
      const nodes = those('server', servers.nodes[server], servers.nodes);
      const consumers = those('consumer', consumer, [...CONSUMERS.keys()]);
      const publishers = those('publisher', publisher, [publisher]);
      await Promise.all(
        [...nodes, ...publishers, ...consumers.map((at) => this.consumers[at])].map((victim) => victim.kill()),
      );
      await pause(forMs);
      for (const node of nodes) await node.start();
      await Promise.all([
        ...consumers.map((at) => this.startConsumer(at)),
        ...publishers.map(() => this.startPublisher()),
      ]);
    }
    this.faults.push({ ...fault, to: now() });
  }

  /** Waits until each consumer and the publisher have worked, and outcomes come. Returns the names of those that do not. */
  async recover() {
    // What was under way when the fault struck shows nothing.
    await pause(1_000);
    const counted = (file) => {
      const { length } = this.lines(file);
      return () => this.lines(file).slice(length);
    };
    const attempts = counted('attempts');
    const [made, results] = [counted('made'), counted('results')];
    const idle = () => [
      ...this.consumers.filter(({ name }) => !attempts().some((line) => line.startsWith(`begin ${name} `))),
      ...(made().length && results().length ? [] : [this.publisher]),
    ];
    await this.until(() => idle().length === 0);
    return idle().map(({ name }) => name);
  }

  /** Lets the publisher come to its end. */
  async finish() {
    this.publisher.mustEnd = 'complete';
    this.write('calm', '');
    await this.until(() => this.processes.every(({ mustEnd, ended }) => !mustEnd || ended));
  }

  judge(until, idle) {
    const { settings, faults, processes } = this;
    const outcomes = this.lines('results').map((line) => Number(line.split(' ')[2]));
    const { gap, complaints } = judgeProgress({ faults, outcomes, until, processes, idle }, settings.limitMs);
    const verdict = judgeQueue({ ...settings, tasks: this.taskCount() }, this.lines('results'));
    return {
      struck: faults.length,
      tasks: this.taskCount(),
      again: verdict.again,
      gap,
      complaints: [...complaints, ...verdict.complaints],
    };
  }

  startConsumer(at) {
    this.consumers[at] = this.start('consumer', this.machines[CONSUMERS[at]]);
    return this.consumers[at].ready;
  }

  startPublisher() {
    this.publisher = this.start('publisher', this.machines.publisher, { from: this.taskCount() });
    return this.publisher.ready;
  }

  start(role, machine, more = {}) {
    const life = this.processes.length;
    const name = `${role}-${life}`;
    this.processes.push(startProcess(`${role}.mjs`, machine, { ...this.settings, ...more, life, name }));
    return this.processes.at(-1);
  }

  taskCount() {
    return this.lines('made').reduce((count, n) => Math.max(count, Number(n) + 1), 0);
  }

  hasFailed() {
    return this.processes.some(({ ended, isKilled, mustEnd }) => ended && !isKilled && !mustEnd);
  }

  async until(isReached) {
    for (const end = now() + WAIT_TIMEOUT_MS; now() < end && !isReached() && !this.hasFailed(); ) await pause(200);
  }

  lines = (name) => {
    if (!this.files.has(name)) this.files.set(name, follow(this.settings.folder, name));
    return this.files.get(name)();
  };

  write(name, line) {
    write(this.settings.folder, name, line);
  }

  async close() {
    await Promise.all(this.processes.map((one) => one.kill()));
    await this.servers.close();
  }
}
