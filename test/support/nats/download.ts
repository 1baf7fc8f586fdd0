import { spawnSync } from 'node:child_process';
import type { TestProject } from 'vitest/node';
import { ROOT } from '../tiers.js';

/** A global setup. It downloads the servers that are missing, or fails and says how to get them. */
export default function setup(project: TestProject): void {
  if (!project.name.startsWith('nats')) return;
  const { status, stderr } = spawnSync(process.execPath, ['scripts/get-nats-server.mjs'], {
    cwd: ROOT,
    encoding: 'utf8',
  });
  if (status !== 0) throw Object.assign(new Error(stderr), { stack: stderr });
}
