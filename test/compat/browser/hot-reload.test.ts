// The React recipe under StrictMode, and the pools of the examples across hot reloads in Vite's dev server.
import { cpSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { createServer } from 'vite';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { ROOT } from './support/app.js';
import { startBrowser } from './support/browsers.js';

let browser: Browser;
beforeAll(async () => {
  browser = await startBrowser('chromium');
});
afterAll(() => browser?.close());

/** Opens a copy of an example from a dev server. `additions` has code to append to some of its files. */
async function openCopy(name: string, additions: Record<string, string> = {}) {
  const home = join(ROOT, 'build/browser/hot-reload');
  const root = join(home, name);
  rmSync(home, { recursive: true, force: true });
  for (const folder of [name, 'shared'])
    cpSync(join(ROOT, 'examples/demos', folder), join(home, folder), { recursive: true });
  symlinkSync(join(ROOT, 'examples/demos/node_modules'), join(home, 'node_modules'), 'junction');
  const rewrite = (file: string, change: (code: string) => string) =>
    writeFileSync(join(root, file), change(readFileSync(join(root, file), 'utf8')));
  for (const [file, addition] of Object.entries(additions)) rewrite(file, (code) => code + addition);

  const server = await createServer({
    root,
    cacheDir: join(home, 'cache'),
    logLevel: 'silent',
    server: { host: '127.0.0.1', port: 0, watch: null },
  });
  onTestFinished(() => server.close());
  await server.listen();

  const page = await browser.newPage();
  onTestFinished(() => page.close());
  const seen = { loads: 0, workersStarted: 0, errors: [] as string[] };
  page.on('request', (request) => (seen.loads += Number(request.isNavigationRequest())));
  page.on('worker', () => seen.workersStarted++);
  page.on('pageerror', (error) => seen.errors.push(error.message));
  page.on('console', (message) => message.type() === 'error' && seen.errors.push(message.text()));
  const connected = page.waitForEvent('console', (message) => message.text() === '[vite] connected.');
  await page.goto(server.resolvedUrls?.local[0] as string);
  await connected;

  /** Changes a file, and waits until the page has run the new code. */
  async function edit(file: string, change = (code: string) => `${code}\n// edited`) {
    const updated = page.waitForEvent('console', (message) => message.text().startsWith('[vite] hot updated'));
    rewrite(file, change);
    // A real watcher drops changes that follow each other closely.
    server.watcher.emit('change', join(root, file));
    await updated;
  }
  return { page, seen, edit };
}

test('the React hook shows results and errors under StrictMode, and cancels outdated tasks', async () => {
  const { page, seen } = await openCopy('react', { 'pool.ts': 'pool.status$.subscribe((s) => (window.counts = s));' });
  const output = () => page.textContent('output');
  const counts = () => page.evaluate('window.counts');

  await expect.poll(output).toBe('168 primes');
  // StrictMode has run the effect twice, and cleaned up in between.
  await expect.poll(counts).toMatchObject({ done: 1, cancelled: 1 });
  await page.fill('input', '-1');
  await expect.poll(output).toContain('the limit must not be negative');
  expect(seen).toEqual({ loads: 1, workersStarted: 2, errors: [] });

  await page.fill('input', '1000000000000');
  expect(await output()).toBe('Counting');
  // An empty field unmounts the component.
  await page.fill('input', '');
  await expect.poll(counts).toMatchObject({ cancelled: 2 });
  await page.fill('input', '100');
  await expect.poll(output).toBe('25 primes');
  expect(seen.errors).toEqual([]);
});

test('the React page keeps its workers across hot reloads, and replaces them when the options change', async () => {
  const { page, seen, edit } = await openCopy('react');
  const output = () => page.textContent('output');
  await expect.poll(output).toBe('168 primes');

  for (const file of ['pool.ts', 'use-task.ts', 'prime-count.tsx', 'pool.ts']) await edit(file);
  await page.fill('input', '100');
  await expect.poll(output).toBe('25 primes');
  await expect.poll(() => seen).toEqual({ loads: 1, workersStarted: 2, errors: [] });

  await edit('pool.ts', (code) => code.replace('size: 2', 'size: 1'));
  await expect.poll(() => page.workers().length).toBe(1);
  await page.fill('input', '10');
  await expect.poll(output).toBe('4 primes');
  expect(seen).toEqual({ loads: 1, workersStarted: 3, errors: [] });
});

test.each([
  ['typeahead', 'pool.ts'],
  ['image-pipeline', 'pipeline.ts'],
])('a hot reload of %s/%s keeps the pool', async (name, file) => {
  // Without a framework, no module accepts updates, and Vite would reload the whole page.
  const addition = 'import.meta.hot.accept(); (window.pools ??= []).push(pool);';
  const { page, seen, edit } = await openCopy(name, { [file]: addition });
  await page.waitForFunction('window.pools');

  await edit(file);
  await edit(file);

  expect(await page.evaluate('[pools.length, new Set(pools).size]')).toEqual([3, 1]);
  const size = await page.evaluate(() => Math.min(navigator.hardwareConcurrency, 4));
  await expect.poll(() => seen).toEqual({ loads: 1, workersStarted: size, errors: [] });
});
