// Runs the recipes for pages from production builds, with real origins and headers.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { bundleWorkers } from 'rearguard/plugin';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startBrowser } from './support/browsers.js';
import { buildSite, copySnippets, serveSite } from './support/recipe-site.js';

let browser: Browser;
beforeAll(async () => {
  browser = await startBrowser('chromium');
});
afterAll(() => browser?.close());

async function open(url: string): Promise<Page> {
  const page = await browser.newPage();
  onTestFinished(() => page.close());
  await page.goto(url);
  return page;
}

const openWithPolicy = async (home: string, policy: string): Promise<Page> =>
  open(await serveSite(home, () => ({ 'Content-Security-Policy': `default-src 'self'; ${policy}` })));

describe('tiles that follow the viewport', () => {
  /** `pan` moves to the next column whenever a tile arrives, and returns all tiles. */
  const PAGE = `
    import { BehaviorSubject, lastValueFrom, map, tap, toArray } from 'rxjs';
    import { renderTiles } from './tiles.ts';
    globalThis.pan = (...columns) => {
      const column$ = new BehaviorSubject(columns.shift());
      return lastValueFrom(column$.pipe(
        map((x) => ({ x, y: 0 })),
        renderTiles,
        tap(() => (columns.length > 0 ? column$.next(columns.shift()) : column$.complete())),
        map(({ x, y }) => ({ x, y })),
        toArray(),
      ));
    };`;
  let home: string;
  beforeAll(() => {
    home = copySnippets('tiles', 'vite', { 'page.js': PAGE });
    return buildSite(home);
  });
  const pan = async (columns: number[]): Promise<{ x: number; y: number }[]> =>
    (await open(await serveSite(home))).evaluate(`pan(${columns})`);

  test('a jump skips the waiting tiles of the old view', async () => {
    const tiles = await pan([0, 100]);
    expect(tiles.filter(({ x }) => x > 50)).toHaveLength(81);
    expect(tiles.filter(({ x }) => x < 50).length).toBeLessThan(10);
  });

  test('every tile of the latest view arrives exactly once, even if earlier views listed it', async () => {
    const tiles = await pan([0, 1, 1, 100, 3, -2, 100, 0]);
    expect(tiles.filter(({ x }) => Math.abs(x) <= 4)).toHaveLength(81);
    expect(new Set(tiles.map(({ x, y }) => `${x}/${y}`)).size).toBe(tiles.length);
  });
});

describe('a worker from a blob', () => {
  const filesFor = (module: string) => ({
    'page.js': `import { openPool } from '${module}'; globalThis.pool = openPool();`,
    'primes.worker.ts': `
      import { exposeSolver } from 'rearguard/worker';
      export default exposeSolver(async (url) => (await fetch(url)).status);`,
  });

  async function expectWorking(page: Page): Promise<void> {
    expect(await page.evaluate('pool.run(location.href)')).toBe(200);
    await expect(page.evaluate("pool.run('/')")).rejects.toThrow('Failed to parse URL');
    expect(await page.evaluate('pool.recycleWorkers().then(() => pool.run(location.href))')).toBe(200);
  }

  async function expectBlocked(page: Page): Promise<void> {
    expect(await page.evaluate('pool.waitUntilReady().catch(({ name }) => name)')).toBe('SpawnError');
  }

  test('loads from a CDN, if CORS and the CSP allow it', async () => {
    const home = copySnippets('cdn', 'vite', filesFor('./cdn.ts'));
    let workerHasCors = true;
    const cdn = await serveSite(home, (path) =>
      workerHasCors || !path.includes('.worker-') ? { 'Access-Control-Allow-Origin': '*' } : {},
    );
    await buildSite(home, { base: `${cdn}/` });
    const allowing = (sources: string) => openWithPolicy(home, `script-src ${cdn}; worker-src ${sources}`);

    await expectWorking(await allowing(`blob: ${cdn}`));
    await expectBlocked(await allowing('blob:'));
    await expectBlocked(await allowing(cdn));
    workerHasCors = false;
    await expectBlocked(await allowing(`blob: ${cdn}`));
  });

  test("loads from a library's bundle, under the CSP of the application", async () => {
    const home = copySnippets('library', 'vite', filesFor('./lib/library.js'));
    await buildSite(home, {
      build: { outDir: 'lib', lib: { entry: 'library.ts', formats: ['es'], fileName: 'library' } },
    });
    await buildSite(home);

    await expectWorking(await openWithPolicy(home, 'worker-src blob:'));
    await expectBlocked(await openWithPolicy(home, "worker-src 'self'"));
    const offline = await openWithPolicy(home, "worker-src blob:; connect-src 'none'");
    await expect(offline.evaluate('pool.run(location.href)')).rejects.toThrow('Failed to fetch');
  });
});

describe('the main thread as a fallback', () => {
  const FILES = {
    'page.js': `
      import { openPool } from './fallback.ts';
      globalThis.runJob = async () => {
        const pool = await openPool();
        return [...new Set(await Promise.all(Array.from({ length: 20 }, () => pool.run(0))))];
      };`,
    // A task reports where it runs, and whether the timer of the previous task has had its turn.
    'primes.worker.ts': `
      import { exposeSolver } from 'rearguard/worker';
      let state = 'no setup';
      export default exposeSolver(() => {
        if (typeof document === 'undefined') return 'worker';
        const found = state;
        state = 'frozen page';
        setTimeout(() => (state = 'responsive page'));
        return found;
      }, { setup: () => (state = 'responsive page') });`,
  };
  let home: string;
  beforeAll(() => {
    home = copySnippets('fallback', 'vite', FILES);
    return buildSite(home);
  });

  test.each([
    ['is not used if workers start', "'self'", '', 'worker'],
    ['yields between tasks under a CSP', "'none'", '', 'responsive page'],
    ['yields between tasks where Worker is undefined', "'self'", 'delete globalThis.Worker', 'responsive page'],
  ])('%s', async (_, sources, before, expected) => {
    const page = await openWithPolicy(home, `worker-src ${sources}`);
    expect(await page.evaluate(`${before}; runJob()`)).toEqual([expected]);
  });
});

test('after a deployment deletes the worker file, only an immutable copy can replace a worker', async () => {
  const home = copySnippets('deployment', 'vite', {
    'page.js': "import { pool } from './tiles.ts'; globalThis.pool = pool;",
  });
  await buildSite(home);
  const cached = await open(await serveSite(home, () => ({ 'Cache-Control': 'max-age=31536000, immutable' })));
  const revalidated = await open(await serveSite(home, () => ({ 'Cache-Control': 'no-cache' })));
  for (const page of [cached, revalidated]) await page.evaluate('pool.waitUntilReady()');

  rmSync(join(home, 'dist'), { recursive: true });
  const replace = "pool.recycleWorkers().then(() => 'replaced', ({ name }) => name)";
  expect(await cached.evaluate(replace)).toBe('replaced');
  expect(await revalidated.evaluate(replace)).toBe('SpawnError');
});

test("a task's call to the main thread is not answered by another tab", async () => {
  const home = copySnippets('call-main', 'recipes', { 'page.js': "import './call-main.ts';" });
  await buildSite(home, { plugins: [bundleWorkers.vite()] });
  const url = await serveSite(home);
  const context = await browser.newContext();
  onTestFinished(() => context.close());
  // Each tab counts its answers, and keeps listening after its own job.
  await context.addInitScript(`
    globalThis.answers = 0;
    globalThis.BroadcastChannel = class extends BroadcastChannel {
      postMessage(message) { answers++; super.postMessage(message); }
      close() {}
    };`);

  const tabs = [await context.newPage(), await context.newPage()];
  for (const tab of tabs) {
    const [printed] = await Promise.all([tab.waitForEvent('console'), tab.goto(url)]);
    expect(printed.text()).toBe('[3, 7, 13]');
  }
  expect(await Promise.all(tabs.map((tab) => tab.evaluate('answers')))).toEqual([6, 6]);
});
