// Runs one seed: starts a server, a controller and two hosts in separate processes, and kills them as planned.
import { appendFileSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { startNatsServer } from '../../../scripts/nats-server.mjs';
import { startHost } from '../host-process.mjs';
import { judge } from './judge.mjs';
import { planOf } from './plan.mjs';

const CONTROLLER = new URL('./controller.mjs', import.meta.url);
const HOST = new URL('./host.mjs', import.meta.url);
const HOSTS = 2;
/** Without progress for this long, the run hangs. */
const HANG_MS = 30_000;

export async function runSeed(settings) {
  const { seed, tasks, kills } = settings;
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-chaos-'));
  const [results, attempts, dispatch, calm] = ['results', 'attempts', 'dispatch', 'calm'].map((name) =>
    join(folder, name),
  );
  for (const file of [results, attempts, dispatch]) writeFileSync(file, '');
  const server = await startNatsServer();
  const world = { controller: undefined, hosts: [], lives: 0, hostsStarted: 0, failures: [] };
  const over = withResolvers();
  const startedAt = performance.now();

  const startController = async () => {
    const given = { ...settings, url: server.url, life: world.lives++, results, dispatch, calm };
    world.controller = await startHost(CONTROLLER, given, (message) => {
      if (message.failed || message.complete) over.resolve(message);
    });
  };
  const startWorkers = async (at) => {
    const name = world.hostsStarted++;
    const host = await startHost(HOST, { ...settings, url: server.url, attempts, name }, ({ failed }) => {
      if (failed) world.failures.push(failed);
    });
    world.hosts[at] = { ...host, name };
  };
  const strike = async ({ victim, downMs, which }) => {
    const dies = (who) => victim === who || victim === 'all';
    const controllerDies = dies('controller');
    const hostsThatDie = victim === 'all' ? world.hosts.map((_, at) => at) : victim === 'host' ? [which] : [];
    for (const at of hostsThatDie) appendFileSync(attempts, `killed ${world.hosts[at].name}\n`);
    await Promise.all([
      dies('server') && server.kill(),
      controllerDies && world.controller.kill(),
      ...hostsThatDie.map((at) => world.hosts[at].kill()),
    ]);
    await pause(downMs);
    if (dies('server')) await server.start();
    await Promise.all([controllerDies && startController(), ...hostsThatDie.map(startWorkers)]);
  };

  try {
    await Promise.all([startController(), ...Array.from({ length: HOSTS }, (_, at) => startWorkers(at))]);
    let ended;
    over.promise.then((message) => {
      ended = message;
    });
    let struck = 0;
    // Kills may follow each other so closely that no result comes between them.
    hang(() => `${struck} ${statSync(results, { throwIfNoEntry: false })?.size}`).then(over.resolve);
    for (const kill of planOf(seed, kills)) {
      while (!ended && linesOf(results).length < kill.progress * tasks) await pause(20);
      await Promise.race([pause(kill.afterMs), over.promise]);
      if (ended) break;
      await strike(kill);
      struck++;
    }
    writeFileSync(calm, '');
    const end = await over.promise;
    const { complaints, ...facts } = judge(settings, {
      results: linesOf(results),
      attempts: linesOf(attempts),
      dispatch: linesOf(dispatch),
      status: end.status,
    });
    if (end.failed) complaints.push(end.failed);
    if (end.hung) complaints.push(`nothing has moved for ${HANG_MS / 1_000} s`);
    if (struck < kills) complaints.push(`was over after ${struck} kills`);
    complaints.push(...world.failures);
    return { seed, struck, seconds: (performance.now() - startedAt) / 1_000, ...facts, complaints };
  } finally {
    await Promise.all([world.controller?.kill(), ...world.hosts.map((host) => host?.kill())]);
    await server.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

const linesOf = (file) => readFileSync(file, 'utf8').split('\n').slice(0, -1);

/** Resolves when `progress` has not changed for `HANG_MS`. */
async function hang(progress) {
  let last;
  for (let quietSince = performance.now(); performance.now() - quietSince < HANG_MS; ) {
    const now = progress();
    if (now !== last) quietSince = performance.now();
    last = now;
    await pause(250, undefined, { ref: false });
  }
  return { hung: true };
}

function withResolvers() {
  let resolve;
  const promise = new Promise((settle) => {
    resolve = settle;
  });
  return { promise, resolve };
}
