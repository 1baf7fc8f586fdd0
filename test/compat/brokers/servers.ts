// Starts Debian's RabbitMQ and PostgreSQL on free ports of the loopback interface, each in a temporary folder.

import { chownSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type LaunchOptions, launch, runProgram } from '../../support/launch.mjs';
import { freePorts } from '../../support/nats/nats-server.mjs';
import { findPostgreSql, findRabbitMq } from './installed.mjs';

export interface Server {
  readonly port: number;
  close(): Promise<void>;
}

/** Starts a program and waits until it prints `ready`. Returns a function that ends it. */
async function serve(line: string[], options: LaunchOptions, ready: RegExp, stopSignal?: NodeJS.Signals) {
  const { until, kill } = launch(line[0] as string, line.slice(1), { ...options, dieWithParent: true });
  await Promise.race([until('stdout', ready), until('stderr', ready)]);
  // Its own children hold the pipes, so this waits for them too.
  return async (): Promise<void> => void (await kill(stopSignal));
}

/** Runs `start` with a new folder. What it adds to `stops` is called in reverse order at the end, or if it fails. */
async function inFolder(
  parent: string,
  start: (folder: string, stops: (() => Promise<void>)[]) => Promise<number>,
): Promise<Server> {
  const folder = mkdtempSync(join(parent, 'rearguard-broker-'));
  const stops: (() => Promise<void>)[] = [];
  async function close(): Promise<void> {
    for (const stop of stops.toReversed()) await stop();
    rmSync(folder, { recursive: true, force: true });
  }
  try {
    return { port: await start(folder, stops), close };
  } catch (error) {
    await close();
    throw error;
  }
}

export const startRabbitMq = (): Promise<Server> =>
  inFolder(tmpdir(), async (folder, stops) => {
    const [port, epmdPort, nodePort] = await freePorts(3);
    writeFileSync(join(folder, 'rabbitmq.conf'), `listeners.tcp.1 = 127.0.0.1:${port}\n`);
    const env = {
      PATH: process.env.PATH,
      HOME: folder,
      LANG: 'C.UTF-8',
      ERL_EPMD_ADDRESS: '127.0.0.1',
      ERL_EPMD_PORT: `${epmdPort}`,
      RABBITMQ_NODENAME: 'rabbit@localhost',
      RABBITMQ_DIST_PORT: `${nodePort}`,
      RABBITMQ_CONFIG_FILE: join(folder, 'rabbitmq.conf'),
      RABBITMQ_CONF_ENV_FILE: join(folder, 'none'),
      RABBITMQ_ADVANCED_CONFIG_FILE: join(folder, 'none.config'),
      RABBITMQ_ENABLED_PLUGINS_FILE: join(folder, 'plugins'),
      RABBITMQ_MNESIA_BASE: join(folder, 'data'),
      RABBITMQ_LOG_BASE: join(folder, 'log'),
      RABBITMQ_SCHEDULER_BIND_TYPE: 'u',
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '+S 1 -kernel inet_dist_use_interface {127,0,0,1}',
      // With this, the script replaces itself with the server, which then gets our signal.
      RUNNING_UNDER_SYSTEMD: 'true',
    };
    // Erlang needs this name server. If none runs, it starts one that stays forever.
    stops.push(await serve(['epmd', '-d', '-d'], { env }, /entering the main/));
    stops.push(await serve([findRabbitMq() as string], { env, cwd: folder }, /completed with/));
    return port as number;
  });

const NOBODY = 65_534;
const isRoot = process.getuid?.() === 0;

/** PostgreSQL refuses to run as root, and another user cannot enter the temporary folder of the test run. */
export const startPostgreSql = (): Promise<Server> =>
  inFolder(isRoot ? '/tmp' : tmpdir(), async (folder, stops) => {
    if (isRoot) chownSync(folder, NOBODY, NOBODY);
    const options = { cwd: folder, env: { PGDATA: folder }, ...(isRoot && { uid: NOBODY, gid: NOBODY }) };
    const bin = findPostgreSql();
    await runProgram(`${bin}/initdb`, ['--no-sync', '--auth=trust', '--username=test', '-E', 'UTF8'], options);
    const [port] = await freePorts(1);
    const settings = [`--port=${port}`, '--listen_addresses=127.0.0.1', '--unix_socket_directories=', '--fsync=off'];
    stops.push(await serve([`${bin}/postgres`, ...settings], options, /ready to accept connections/, 'SIGQUIT'));
    return port as number;
  });
