// Runs one seed: starts servers, sources and hosts on machines of their own, strikes as planned, and judges.
import { cpSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { judgeProgress } from './judge-progress.mjs';
import { follow, now, write } from './log.mjs';
import { openNetwork } from './network.mjs';
import { startProcess } from './processes.mjs';
import { startServers } from './servers.mjs';
import { SUBJECTS } from './subjects.mjs';

const KEPT = fileURLToPath(new URL('../../../build/chaos-nats', import.meta.url));
const HOSTS = ['host-a', 'host-b'];
/** So long is a recovery or the end waited for. It is well above the limit, to show by how much that was missed. */
const PATIENCE_MS = 45_000;

/**
 * `settings` are those of `settingsOf`, and `plan` is that of `planOf`. `tell` hears of each fault.
 * `complaints` is empty if every promise was kept. Otherwise `logs` is the folder that has what all processes wrote.
 */
export async function runSeed(settings, plan, tell = (_what) => undefined) {
  const startedAt = now();
  const serverNames = Array.from({ length: settings.servers }, (_, at) => `server-${at}`);
  const { machines, close } = await openNetwork([...serverNames, ...HOSTS, 'main', 'spare', 'other']);
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-chaos-'));
  let world;
  try {
    const servers = await startServers(
      serverNames.map((name) => machines[name]),
      settings.bin,
    );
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

function keep(folder, servers, { subject, seed }) {
  for (const [at, { log }] of servers.nodes.entries()) write(folder, `server-${at}.log`, log.join('\n'));
  const kept = join(KEPT, `${subject}-${seed}-${process.pid}`);
  cpSync(folder, kept, { recursive: true });
  return kept;
}

class World {
  /** All that were ever started. */
  processes = [];
  hosts = [];
  /** The source of each run. */
  sources = {};
  faults = [];
  /** The hosts that were cut off and have not been seen to recover. */
  away = [];
  files = new Map();

  constructor(settings, machines, servers) {
    this.settings = settings;
    this.machines = machines;
    this.servers = servers;
    this.subject = SUBJECTS[settings.subject];
    this.runs = this.subject.runsOf(settings);
  }

  async play(plan, tell) {
    await Promise.all([...HOSTS.map((_, at) => this.startHost(at)), ...this.runs.map((run) => this.startSource(run))]);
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

  async strike({ kind, forMs, isLong, share }) {
    const [how, whom] = kind.split('-');
    const { servers, subject } = this;
    const hasMajority = whom === 'server' && servers.nodes.length > 1 && (await servers.becomesWhole());
    const host = Math.floor(share * HOSTS.length);
    const source = this.sources.main;
    const client = [source, ...this.hosts][Math.floor(share * (HOSTS.length + 1))];
    const server =
      whom === 'server' ? await (how === 'split' ? servers.serving(client.machine) : servers.leader(share)) : 0;
    // A supervisor would start a source elsewhere when this one stays away.
    const isReplaced = kind === 'cut-source' && isLong && subject.replaced !== undefined;
    const name = { host: this.hosts[host].name, source: source.name, server: `server-${server}`, all: 'all' }[whom];
    const fault = {
      what: `${how} ${name} for ${(forMs / 1_000).toFixed(1)} s`,
      blocks: !(whom === 'host' || hasMajority || isReplaced),
      from: now(),
    };
    this.write('faults', `${new Date().toISOString()} ${fault.from} ${fault.what}${fault.blocks ? ', blocks' : ''}`);
    if (how === 'split') {
      const heal = await servers.split(server);
      await pause(forMs);
      await heal();
    } else if (how === 'cut') {
      const machine = { host: this.hosts[host].machine, source: source.machine }[whom] ?? this.machines[name];
      if (whom === 'host') this.away.push(name);
      if (whom === 'host') this.write('attempts', `away ${name}`);
      await machine.cut();
      if (isReplaced) this.replace(source);
      await pause(forMs);
      await machine.heal();
    } else {
      const those = (which, one, all) => (whom === 'all' ? all : whom === which ? [one] : []);
      const nodes = those('server', servers.nodes[server], servers.nodes);
      const hosts = those('host', host, [...HOSTS.keys()]);
      const sources = those('source', source, [source]);
      for (const at of hosts) this.write('attempts', `away ${this.hosts[at].name}`);
      await Promise.all([...nodes, ...sources, ...hosts.map((at) => this.hosts[at])].map((victim) => victim.kill()));
      await pause(forMs);
      for (const node of nodes) await node.start();
      await Promise.all([...hosts.map((at) => this.startHost(at)), ...sources.map(({ run }) => this.startSource(run))]);
    }
    this.faults.push({ ...fault, to: now() });
  }

  replace(source) {
    source.mustEnd = this.subject.replaced;
    this.write('main.dispatch', `${source.life} replaced`);
    void this.startSource('main', this.machines.spare);
  }

  /** Waits until each host and each source has worked, and outcomes come. Returns the names of those that do not. */
  async recover() {
    // What was under way when the fault struck shows nothing.
    await pause(1_000);
    const counted = (file) => {
      const { length } = this.lines(file);
      return () => this.lines(file).slice(length);
    };
    const attempts = counted('attempts');
    const runs = this.runs.map((run) => ({ run, made: counted(`${run}.made`), results: counted(`${run}.results`) }));
    const idle = () => [
      ...this.hosts.filter(({ name }) => !attempts().some((line) => line.startsWith(`begin ${name} `))),
      ...runs.filter(({ made, results }) => !(made().length && results().length)).map(({ run }) => this.sources[run]),
    ];
    await this.until(() => idle().length === 0);
    for (const name of this.away.splice(0)) this.write('attempts', `back ${name}`);
    return idle().map(({ name }) => name);
  }

  /** Lets the sources come to their end. */
  async finish() {
    for (const run of this.runs) {
      this.sources[run].mustEnd = 'complete';
      const calm = join(this.settings.folder, `${run}.calm`);
      writeFileSync(`${calm}.new`, `${this.tasksOf(run)}`);
      renameSync(`${calm}.new`, calm);
    }
    await this.until(() => this.processes.every(({ mustEnd, ended }) => !mustEnd || ended));
  }

  judge(until, idle) {
    const { settings, faults, processes } = this;
    const outcomes = this.lines('main.results').map((line) => Number(line.split(' ')[2]));
    const { gap, complaints } = judgeProgress({ faults, outcomes, until, processes, idle }, settings.limitMs);
    const runs = this.runs.map((run) =>
      this.subject.judge({ ...settings, tasks: this.tasksOf(run) }, run, this.lines, this.sources[run].said?.status),
    );
    return {
      struck: faults.length,
      tasks: this.tasksOf('main'),
      again: runs[0].again,
      gap,
      complaints: [...complaints, ...runs.flatMap((run) => run.complaints)],
    };
  }

  startHost(at) {
    this.hosts[at] = this.start(this.subject.host, this.machines[HOSTS[at]]);
    return this.hosts[at].ready;
  }

  startSource(run, machine = this.sources[run]?.machine ?? this.machines[run]) {
    this.sources[run] = this.start(this.subject.source, machine, { run, from: this.tasksOf(run) });
    return this.sources[run].ready;
  }

  start(role, machine, more = {}) {
    const life = this.processes.length;
    const name = `${role}-${life}`;
    this.processes.push(startProcess(`${role}.mjs`, machine, { ...this.settings, ...more, life, name }));
    return this.processes.at(-1);
  }

  tasksOf(run) {
    return this.lines(`${run}.made`).reduce((count, n) => Math.max(count, Number(n) + 1), 0);
  }

  hasFailed() {
    return this.processes.some(({ ended, isKilled, mustEnd }) => ended && !isKilled && !mustEnd);
  }

  async until(isReached) {
    for (const end = now() + PATIENCE_MS; now() < end && !isReached() && !this.hasFailed(); ) await pause(200);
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
