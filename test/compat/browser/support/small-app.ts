import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { onTestFinished } from 'vitest';
import { buildApp, ROOT, servePreview } from './app.js';
import { startBrowser } from './browsers.js';

const PAGE = '<!doctype html><link rel="icon" href="data:,"><script type="module" src="./main.js"></script>';

/** Builds and serves a folder of test/compat/browser that has a `main.js`. Returns its URL, and an empty page of Chromium. */
export async function serveSmallApp(name: string): Promise<{ readonly url: string; readonly page: Page }> {
  // The copy has the same folder depth as its source, so that relative imports of fixtures resolve.
  const home = join(ROOT, 'build/compat/browser', name);
  rmSync(home, { recursive: true, force: true });
  cpSync(join(ROOT, 'test/compat/browser', name), home, { recursive: true });
  writeFileSync(join(home, 'index.html'), PAGE);
  await buildApp(home);
  const served = await servePreview(home, { isolated: false });
  onTestFinished(() => served.close());
  const browser = await startBrowser('chromium');
  onTestFinished(() => browser.close());
  return { url: served.url, page: await browser.newPage() };
}
