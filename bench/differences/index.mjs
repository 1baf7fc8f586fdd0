import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { startVitest } from 'vitest/node';

/** Tries what docs/start/moving-over says of the other pools. */
export async function differences(filters) {
  if (!existsSync(new URL('../node_modules/p-queue', import.meta.url))) {
    console.error('the other pools are not installed: npm ci --prefix bench');
    process.exitCode = 2;
    return;
  }
  const root = fileURLToPath(new URL('.', import.meta.url));
  await startVitest('test', filters, { root, config: false, watch: false, testTimeout: 120_000, reporters: ['tree'] });
}
