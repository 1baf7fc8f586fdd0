import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';

const at = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));

it('a test that never returns to the event loop fails the run, and its file is named', { timeout: 90_000 }, () => {
  const cwd = mkdtempSync(join(tmpdir(), 'rearguard-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const test = { globals: true, reporters: [[at('scripts/stuck-test-reporter.mjs'), { limitMs: 500 }]] };
  writeFileSync(join(cwd, 'vitest.config.mjs'), `export default ${JSON.stringify({ test })};`);
  writeFileSync(
    join(cwd, 'busy.test.js'),
    `it('is busy', () => { for (const end = Date.now() + 60_000; Date.now() < end; ); });`,
  );

  const { status, stderr } = spawnSync(process.execPath, [at('node_modules/vitest/vitest.mjs'), 'run'], {
    cwd,
    encoding: 'utf8',
    timeout: 50_000,
  });

  expect(stderr).toContain('busy.test.js has not ended after 0.5 s');
  expect(status).toBe(1);
});
