import { execFileSync } from 'node:child_process';
import { dirname } from 'node:path';
import type { TestProject } from 'vitest/node';
import { ROOT } from '../tiers.js';
import { CACHED_NEWEST, findNatsServer, versionOf } from './nats-server.mjs';

const download = (...args: string[]) => execFileSync('sh', ['scripts/get-nats-server.sh', ...args], { cwd: ROOT });

/** Global setup: downloads the project's nats-server if it is missing. */
export default function setup({ name }: TestProject): void {
  if (['nats', 'chaos', 'package'].includes(name) && !findNatsServer().bin) download();
  if (name === 'nats-newest' && !versionOf(CACHED_NEWEST)) download('sid', dirname(CACHED_NEWEST));
}
