import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished, vi } from 'vitest';
import StuckTestReporter from './stuck-test-reporter.mjs';

const at = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));

it('a test that never returns to the event loop fails the run, and its file is named', { timeout: 90_000 }, () => {
  const cwd = mkdtempSync(join(tmpdir(), 'rearguard-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const test = { globals: true, reporters: [[at('test/support/stuck-test-reporter.mjs'), { limitMs: 500 }]] };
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

  expect(stderr).toContain('No test of busy.test.js has ended for 0.5 s');
  expect(status).toBe(1);
});

it('a slow file may continue as long as its own tests end', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  using logged = vi.spyOn(console, 'error').mockImplementation(() => undefined);
  const reporter = new StuckTestReporter({ limitMs: 1_000 });
  const [slow, stuck] = ['slow', 'stuck'].map((id) => ({ id, relativeModuleId: id }));
  const endThreeTests = () => {
    for (let count = 0; count < 3; count++) {
      vi.advanceTimersByTime(900);
      reporter.onTestCaseResult({ module: slow });
    }
  };

  reporter.onTestModuleQueued(slow);
  endThreeTests();
  expect(logged).not.toHaveBeenCalled();

  reporter.onTestModuleQueued(stuck);
  endThreeTests();
  expect(logged.mock.calls).toEqual([[expect.stringContaining('No test of stuck has ended')]]);
});
