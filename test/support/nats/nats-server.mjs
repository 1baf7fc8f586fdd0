// Finds and runs a nats-server for the tests and the chaos run.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { launch } from '../launch.mjs';

/** Older servers lose tasks: see docs/guides/nats.md. */
export const MIN_VERSION = '2.14.0';

/** Where `npm run nats:server` puts the server. git ignores it. */
const CACHED = fileURLToPath(new URL('../../../.cache/nats-server/nats-server', import.meta.url));

export const NO_SERVER = `there is no nats-server ≥ ${MIN_VERSION}: npm run nats:server`;

const START_MS = 20_000;

/**
 * Looks for a server in this order: `NATS_SERVER_BIN`, `nats-server` on the PATH or in /usr/sbin, the download of `npm run nats:server`.
 * @returns {{ bin: string | undefined, version: string | undefined, rejected: string[] }}
 */
export function findNatsServer(env = process.env) {
  const rejected = [];
  const good = (bin, where) => {
    const version = versionOf(bin);
    if (version !== undefined && !isOlder(version, MIN_VERSION)) return { bin, version, rejected };
    rejected.push(`${where}: ${version ?? 'does not start'}`);
    return undefined;
  };
  const named = env.NATS_SERVER_BIN ? good(env.NATS_SERVER_BIN, `NATS_SERVER_BIN=${env.NATS_SERVER_BIN}`) : undefined;
  if (named) return named;
  for (const folder of [...(env.PATH ?? '').split(delimiter), '/usr/sbin']) {
    const bin = join(folder, process.platform === 'win32' ? 'nats-server.exe' : 'nats-server');
    const found = existsSync(bin) ? good(bin, bin) : undefined;
    if (found) return found;
  }
  const cached = existsSync(CACHED) ? good(CACHED, CACHED) : undefined;
  return cached ?? { bin: undefined, version: undefined, rejected };
}

/** @returns {string | undefined} */
function versionOf(bin) {
  try {
    return /v?(\d+\.\d+\.\d+)/.exec(execFileSync(bin, ['--version'], { encoding: 'utf8' }))?.[1];
  } catch {
    return undefined;
  }
}

export function isOlder(version, than) {
  const [a, b] = [version, than].map((text) => text.split('.').map(Number));
  const at = a.findIndex((part, index) => part !== b[index]);
  return at >= 0 && a[at] < b[at];
}

/** Ports that were free a moment ago. */
export async function freePorts(count) {
  const held = await Promise.all(
    Array.from(
      { length: count },
      () =>
        new Promise((resolve) =>
          createServer().listen(0, '127.0.0.1', function () {
            resolve(this);
          }),
        ),
    ),
  );
  const ports = held.map((server) => server.address().port);
  await Promise.all(held.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}

/**
 * Starts a server on `host` with JetStream in a folder of its own. `config` is added to the configuration of the server, and `prefix` is put before its command.
 * After `kill` or `stop`, `start` uses the same port and folder again. `close` stops the server and removes the folder.
 * @param {{ bin?: string, host?: string, prefix?: string[], port?: number, monitorPort?: number, config?: string, jetstream?: string }} options
 */
export async function startNatsServer({
  bin,
  host = '127.0.0.1',
  prefix = [],
  port = -1,
  monitorPort = -1,
  config = '',
  jetstream = '',
} = {}) {
  const binary = bin ?? findNatsServer().bin;
  if (binary === undefined) throw new Error(NO_SERVER);
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-nats-'));
  let running;
  const server = {
    folder,
    port,
    monitorPort,
    /** @type {string[]} the lines that the server has logged */
    log: [],
    /** @type {import('node:child_process').ChildProcess | undefined} */
    child: undefined,
    get url() {
      return `nats://${host}:${server.port}`;
    },
    get monitor() {
      return `http://${host}:${server.monitorPort}`;
    },
    /** @returns {Promise<void>} */
    async start() {
      if (server.child) throw new Error(`the nats-server on port ${server.port} runs already`);
      const file = join(folder, 'server.conf');
      writeFileSync(
        file,
        `host: ${host}\nport: ${server.port}\nhttp: "${host}:${server.monitorPort}"\n` +
          `jetstream { store_dir: ${JSON.stringify(join(folder, 'store'))}\n  ${jetstream}\n}\n${config}\n`,
      );
      running = launch(binary, ['--config', file], { prefix, dieWithParent: true });
      const { child } = running;
      createInterface({ input: child.stderr }).on('line', (line) => server.log.push(line));
      server.child = child;
      child.once('exit', () => {
        if (server.child === child) server.child = undefined;
      });
      Object.assign(server, await ready(running));
    },
    /** Kills the server with SIGKILL: it flushes nothing and does not notify its clients. */
    kill: () => end('SIGKILL'),
    /** Stops the server with SIGTERM, as an operator does. */
    stop: () => end('SIGTERM'),
    async close() {
      await end('SIGKILL');
      rmSync(folder, { recursive: true, force: true });
    },
  };
  const end = async (signal) => void (await running?.kill(signal));
  try {
    await server.start();
  } catch (error) {
    await server.close();
    throw error;
  }
  return server;
}

/** Resolves with the ports that the server has chosen, once it is ready for clients. Kills a server that is late. */
async function ready({ until, signal }) {
  const timer = setTimeout(signal, START_MS, 'SIGKILL');
  const { input: log } = await until('stderr', /Server is ready/).finally(() => clearTimeout(timer));
  return {
    port: Number(/client connections on [\d.]+:(\d+)/.exec(log)[1]),
    monitorPort: Number(/http monitor on [\d.]+:(\d+)/.exec(log)[1]),
  };
}
