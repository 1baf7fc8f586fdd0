// Runs one seed: starts the servers, a caller and two consumers, injects the planned faults, and checks the logs.
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { judgeOutcomes } from './judge.mjs';
import { judgeProgress } from './judge-progress.mjs';
import { now, read, write } from './log.mjs';
import { loopback, openNetwork } from './network.mjs';
import { PARTITIONS } from './plan.mjs';
import { restartable } from './processes.mjs';
import { startServers } from './servers.mjs';

const FAILURE_LOGS = fileURLToPath(new URL('../../../build/chaos-nats', import.meta.url));
const CONSUMERS = ['consumer-a', 'consumer-b'];
/** This is well above the limit for a recovery, to show by how much that was missed. */
const WAIT_TIMEOUT_MS = 45_000;

/**
 * `settings` come from `settingsOf`, and `plan` from `planOf`. `complaints` is empty if every guarantee held.
 * Otherwise `logs` is the folder with the logs of all processes.
 */
export async function runSeed(settings, plan) {
  const startedAt = now();
  const serverNames = Array.from({ length: settings.servers }, (_, at) => `server-${at}`);
  const open = plan.some(({ kind }) => PARTITIONS.includes(kind)) ? openNetwork : loopback;
  const { machines, close } = await open([...serverNames, ...CONSUMERS, 'caller']);
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-chaos-'));
  let fleet;
  try {
    const servers = await startServers(serverNames.map((name) => machines[name]));
    fleet = new Fleet({ ...settings, folder, url: servers.url }, machines, servers);
    const verdict = await fleet.play(plan);
    const logs = verdict.complaints.length > 0 ? keepLogs(folder, servers, settings) : undefined;
    return { ...verdict, logs, seconds: (now() - startedAt) / 1_000 };
  } finally {
    await fleet?.close();
    await close();
    rmSync(folder, { recursive: true, force: true });
  }
}

function keepLogs(folder, servers, { mode, seed }) {
  for (const { machine, log } of servers.nodes) write(folder, `${machine.name}.log`, log.join('\n'));
  const kept = join(FAILURE_LOGS, `${mode}-${seed}-${process.pid}`);
  cpSync(folder, kept, { recursive: true });
  return kept;
}

/** Each function starts a fault, and returns the function that ends it. */
const INJECTORS = {
  async kill(victims) {
    await Promise.all(victims.map((victim) => victim.kill()));
    return async () => {
      for (const victim of victims) await victim.start();
    };
  },
  async cut([{ machine }]) {
    await machine.cut();
    return machine.heal;
  },
  split: ([server], servers) => servers.split(server),
};

class Fleet {
  faults = [];

  constructor(settings, machines, servers) {
    this.settings = settings;
    this.servers = servers;
    this.consumers = CONSUMERS.map((name) => restartable('consumer.mjs', machines[name], () => settings));
    this.caller = restartable('caller.mjs', machines.caller, () => ({
      ...settings,
      submitted: this.count('submitted'),
    }));
    this.clients = [...this.consumers, this.caller];
  }

  async play(plan) {
    await Promise.all(this.clients.map((client) => client.start()));
    let idle = await this.recover();
    for (const [at, fault] of plan.entries()) {
      if (idle.length > 0 || this.hasFailed()) break;
      await pause(fault.delay);
      await this.inject(fault);
      if (!plan[at + 1]?.isHasty) idle = await this.recover();
    }
    const until = now();
    if (idle.length === 0) await this.finish();
    return this.judge(until, idle);
  }

  async inject({ kind, forMs, share }) {
    const [action, target] = kind.split('-');
    const keepsMajority = target === 'server' && this.servers.nodes.length > 1 && (await this.servers.waitForCluster());
    const victims = await this.victims(action, target, share);
    const what = `${action} ${target === 'all' ? 'all' : victims[0].machine.name} for ${(forMs / 1_000).toFixed(1)} s`;
    const from = now();
    write(this.settings.folder, 'faults', `${new Date().toISOString()} ${from} ${what}`);
    const repair = await INJECTORS[action](victims, this.servers);
    await pause(forMs);
    await repair();
    this.faults.push({ what, from, to: now(), blocks: target !== 'consumer' && !keepsMajority });
  }

  async victims(action, target, share) {
    const pick = (list) => list[Math.floor(share * list.length)];
    if (target === 'all') return [...this.servers.nodes, ...this.clients];
    if (target === 'caller') return [this.caller];
    if (target === 'consumer') return [pick(this.consumers)];
    return [await (action === 'split' ? this.servers.serving(pick(this.clients).machine) : this.servers.leader(share))];
  }

  /** Waits until the caller and each consumer make progress. Returns the names of those that do not. */
  async recover() {
    // Work that was in flight at the time of the fault proves nothing.
    await pause(500);
    const [attempts, submitted, results] = ['attempts', 'submitted', 'results'].map((log) => this.count(log));
    const hasWorked = (client) =>
      client === this.caller
        ? this.count('submitted') > submitted && this.count('results') > results
        : this.read('attempts').findLastIndex((line) => line.startsWith(client.machine.name)) >= attempts;
    await this.waitUntil(() => this.clients.every(hasWorked));
    return this.clients.filter((client) => !hasWorked(client)).map(({ machine }) => machine.name);
  }

  async finish() {
    const caller = this.caller.processes.at(-1);
    caller.mustEnd = 'complete';
    write(this.settings.folder, 'finish', '');
    await this.waitUntil(() => caller.ended);
  }

  judge(until, idle) {
    const { settings, faults, processes } = this;
    const tasks = this.count('submitted');
    const results = this.read('results');
    const outcomes = results.map((line) => Number(line.split(' ')[2]));
    const { gap, complaints: stalls } = judgeProgress({ faults, outcomes, until, processes, idle }, settings.limitMs);
    const { repeated, complaints } = judgeOutcomes({ ...settings, tasks }, results);
    return { struck: faults.length, tasks, repeated, gap, complaints: [...stalls, ...complaints] };
  }

  get processes() {
    return this.clients.flatMap((client) => client.processes);
  }

  hasFailed() {
    return this.processes.some(({ ended, isKilled, mustEnd }) => ended && !isKilled && !mustEnd);
  }

  async waitUntil(isReached) {
    const deadline = now() + WAIT_TIMEOUT_MS;
    while (now() < deadline && !isReached() && !this.hasFailed()) await pause(200);
  }

  read = (log) => read(this.settings.folder, log);

  count = (log) => this.read(log).length;

  async close() {
    await Promise.all(this.clients.map((client) => client.kill()));
    await this.servers.close();
  }
}
