import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildApp, ROOT, servePreview } from './support/app.js';
import { startBrowser } from './support/browsers.js';

const PAGE = '<!doctype html><link rel="icon" href="data:,"><script type="module" src="./main.js"></script>';

test('the Pool of rearguard/threads replaces a worker with an uncaught error, and sees that a file is missing', async () => {
  const home = join(ROOT, 'build/browser/threads-pool');
  rmSync(home, { recursive: true, force: true });
  cpSync(join(ROOT, 'test/compat/browser/threads-pool'), home, { recursive: true });
  writeFileSync(join(home, 'index.html'), PAGE);
  await buildApp(home);
  const served = await servePreview(home, { isolated: false });
  onTestFinished(() => served.close());
  const browser = await startBrowser('chromium');
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  const printed = page.waitForEvent('console', (message) => message.type() === 'log');
  await page.goto(served.url);
  expect((await printed).text()).toBe('WorkerLostError, 3, the worker file could not be loaded');
});
