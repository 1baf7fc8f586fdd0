// Starts a Redis for the tests on a free port, in a temporary folder, with AOF everysec.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { launch } from './launch.mjs';
import { freePorts } from './nats/nats-server.mjs';

/** @param {Record<string, string>} overrides settings of the server that replace these defaults */
export async function startRedis(overrides = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-redis-'));
  const [port] = await freePorts(1);
  const settings = { bind: '127.0.0.1', port, dir: folder, appendonly: 'yes', appendfsync: 'everysec', save: '' };
  const flags = Object.entries({ ...settings, ...overrides }).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const server = launch('redis-server', flags, { dieWithParent: true });
  await server.until('stdout', /Ready to accept connections/);
  return {
    port,
    async close() {
      await server.kill();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
