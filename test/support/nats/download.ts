import { execFileSync } from 'node:child_process';
import type { TestProject } from 'vitest/node';
import { ROOT } from '../tiers.js';
import { findNatsServer } from './nats-server.mjs';

/** Global setup: downloads a nats-server if a selected project needs one, and none is found that is recent enough. */
export default function setup({ vitest }: TestProject): void {
  const isNeeded = vitest.projects.some(({ name }) => ['nats', 'chaos', 'package'].includes(name));
  if (isNeeded && !findNatsServer().bin) execFileSync('sh', ['scripts/get-nats-server.sh'], { cwd: ROOT });
}
