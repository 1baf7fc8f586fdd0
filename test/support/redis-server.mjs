// Starts a Redis for the tests on a free port, in a temporary folder, with AOF everysec.
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { dieWithParentPrefix, freePorts, killOnExit } from './nats/nats-server.mjs';

export async function startRedis() {
  const folder = mkdtempSync(join(tmpdir(), 'rearguard-redis-'));
  const [port] = await freePorts(1);
  const settings = { bind: '127.0.0.1', port, dir: folder, appendonly: 'yes', appendfsync: 'everysec', save: '' };
  const flags = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const [command, ...args] = [...dieWithParentPrefix(), 'redis-server', ...flags];
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'ignore'] });
  killOnExit(child);
  const gone = new Promise((resolve) => child.once('close', resolve));
  await new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code) => reject(new Error(`redis-server ended with ${code} at its start`)));
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (line.includes('Ready to accept connections')) resolve();
    });
  });
  return {
    port,
    async close() {
      child.kill('SIGKILL');
      await gone;
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
