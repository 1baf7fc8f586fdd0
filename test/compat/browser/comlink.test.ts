import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildApp, ROOT, servePreview } from './support/app.js';
import { startBrowser } from './support/browsers.js';

const PAGE = '<!doctype html><link rel="icon" href="data:,"><script type="module" src="./main.js"></script>';

test('the program with Comlink and the one with rearguard print the same', async () => {
  const browser = await startBrowser('chromium');
  onTestFinished(() => browser.close());
  for (const side of ['before', 'after']) {
    const home = join(ROOT, 'build/browser/comlink', side);
    rmSync(home, { recursive: true, force: true });
    cpSync(join(ROOT, 'examples/migration/comlink', side), home, { recursive: true });
    writeFileSync(join(home, 'index.html'), PAGE);
    expect(await buildApp(home, side === 'before' ? 'none' : 'production')).toEqual([]);
    const served = await servePreview(home, { isolated: false });
    onTestFinished(() => served.close());
    const page = await browser.newPage();
    const printed = page.waitForEvent('console');
    await page.goto(served.url);
    expect((await printed).text(), side).toBe('832040');
  }
});
