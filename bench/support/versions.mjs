import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { findNatsServer, NO_SERVER } from '../../test/support/nats/nats-server.mjs';
import { fail, requireDependencies } from './options.mjs';

const REDIS_SERVER = 'redis-server';

export const installedVersion = (name) =>
  JSON.parse(readFileSync(new URL(`../node_modules/${name}/package.json`, import.meta.url), 'utf8')).version;

/** Names the software of a comparison with BullMQ. Exits if there is no nats-server. */
export function fleetVersions() {
  requireDependencies();
  const nats = findNatsServer().version ?? fail(NO_SERVER);
  const [, redis] = execFileSync(REDIS_SERVER, ['--version'], { encoding: 'utf8' }).match(/v=(\S+)/);
  return `Node ${process.version}, nats-server ${nats}, BullMQ ${installedVersion('bullmq')}, Redis ${redis}`;
}
