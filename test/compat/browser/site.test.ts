import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { runExample } from '../../support/programs.js';
import { ROOT, type Served, servePreview } from './support/app.js';
import { startBrowser } from './support/browsers.js';

const AXE = createRequire(import.meta.url).resolve('axe-core');
/** Level AA of WCAG 2.2. */
const RULES = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'];
const HOME = join(ROOT, 'build/browser/site');

const PHONE = { width: 390, height: 844 };
const DESKTOP = { width: 1280, height: 900 };

const PAGES = {
  'the landing page': 'index.html',
  'a guide': 'documents/Flow.html',
  'a page of the reference': 'interfaces/rearguard.PoolOptions.html',
  'a page with wide tables': 'documents/Reliability.html',
};

let browser: Browser;
let served: Served;

beforeAll(async () => {
  rmSync(HOME, { recursive: true, force: true });
  mkdirSync(HOME, { recursive: true });
  const typedoc = join(ROOT, 'node_modules/typedoc/bin/typedoc');
  const out = join(HOME, 'dist');
  const args = [typedoc, '--options', 'docs/typedoc.json', '--out', out];
  expect(await promisify(execFile)(process.execPath, args, { cwd: ROOT })).toEqual({ stdout: '', stderr: '' });
  served = await servePreview(HOME, { isolated: false });
  browser = await startBrowser('chromium');
});
afterAll(async () => {
  await browser?.close();
  await served?.close();
});
afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));

test('no link leads nowhere: not to a page, a picture, or a place in a page', async () => {
  // The link checker of the examples, on its own documentation.
  const checked = await runExample('examples/crawl/main.js', join(HOME, 'dist'));
  expect(checked.stdout).toMatch(/ pages, \d+ links, 0 broken, /);
  expect(checked.code).toBe(0);
});

/** A page whose menu is there, so that every script has done its work. */
async function open(path: string, options: BrowserContextOptions): Promise<Page> {
  const page = await (await browser.newContext({ reducedMotion: 'reduce', ...options })).newPage();
  await page.goto(served.url + path);
  await page.locator('#tsd-nav-container a').first().waitFor({ state: 'attached' });
  return page;
}

/** Presses Tab until `selector` has the focus. */
async function tabTo(page: Page, selector: string): Promise<void> {
  const reached = () => page.evaluate((wanted) => document.activeElement?.matches(wanted), selector);
  for (let presses = 0; presses < 200; presses++) {
    await page.keyboard.press('Tab');
    if (await reached()) return;
  }
  throw new Error(`Tab does not lead to ${selector}`);
}

const looks = (['light', 'dark'] as const).flatMap((colorScheme) =>
  [PHONE, DESKTOP].map((viewport) => ({ colorScheme, viewport, width: viewport.width })),
);

describe.each(Object.entries(PAGES))('%s', (_, path) => {
  test.each(looks)('can be read by everybody, $colorScheme, $width px wide', async (look) => {
    const page = await open(path, look);
    await page.addScriptTag({ path: AXE });
    const violations = await page.evaluate(async (values) => {
      const { axe } = window as unknown as { axe: typeof import('axe-core') };
      const found = await axe.run({ runOnly: { type: 'tag', values } });
      return found.violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html.slice(0, 200)}`));
    }, RULES);
    expect(violations).toEqual([]);
    expect(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth)).toBeLessThanOrEqual(0);
  });
});

test('the landing page shows its picture, and on a phone its code needs no scrolling', async () => {
  const page = await open('index.html', { viewport: PHONE });
  expect(
    await page
      .locator('img')
      .first()
      .evaluate((image: HTMLImageElement) => image.naturalWidth),
  ).toBeGreaterThan(0);
  const code = await page.locator('.examples pre').all();
  const hidden = await Promise.all(code.map((block) => block.evaluate((pre) => pre.scrollWidth - pre.clientWidth)));
  expect(hidden).toEqual([0, 0, 0]);
});

test('a wide table says that it scrolls, does so by keyboard, and keeps its first column', async () => {
  const page = await open(PAGES['a page with wide tables'], { viewport: PHONE });
  const hint = page.locator('.table:has(> .scrolls)').first();
  const hintText = await hint.evaluate((table) => getComputedStyle(table, '::before').content);
  expect(hintText).toContain('scrolls');
  await tabTo(page, '.scroller');
  const focused = page.locator('.scroller:focus');
  const places = () =>
    focused.evaluate((table) =>
      [...table.querySelectorAll('tr:last-child > :is(:first-child, :last-child)')].map((cell) =>
        Math.round(cell.getBoundingClientRect().left),
      ),
    );
  const [first, last] = (await places()) as [number, number];
  await page.keyboard.press('ArrowRight');
  await expect.poll(async () => (await places())[1]).toBeLessThan(last - 20);
  expect((await places())[0]).toBe(first);
});

test('the menu of a phone opens and closes by keyboard', async () => {
  const page = await open('documents/Flow.html', { viewport: PHONE });
  await tabTo(page, '#tsd-toolbar-menu-trigger');
  await page.keyboard.press('Enter');
  await expect.poll(() => page.evaluate(() => document.activeElement?.closest('.site-menu') !== null)).toBe(true);
  await page.keyboard.press('Escape');
  await expect.poll(() => page.locator('.site-menu').isVisible()).toBe(false);
  expect(await page.evaluate(() => document.activeElement?.id)).toBe('tsd-toolbar-menu-trigger');
});

test.each([
  ['retry', /^documents\//],
  ['transfer', /^functions\/rearguard_worker\.transfer/],
  ['timeout', /^documents\//],
  ['express', /^documents\/Use_it_in_an_Express/],
  ['backpressure', /^documents\//],
  ['openPool', /^functions\/rearguard\.openPool/],
])('the search for %s begins with %s', async (words, wanted) => {
  const page = await open('index.html', { viewport: DESKTOP });
  await page.keyboard.press('/');
  await page.keyboard.type(words);
  const first = page.locator('#tsd-search-results a').first();
  await first.waitFor();
  expect((await first.getAttribute('href'))?.replace(/^(\.\/)+/, '')).toMatch(wanted);
});

test('"Next" leads through every page in the order of the menu, "Previous" back', async () => {
  const read = (path: string): string => readFileSync(join(HOME, 'dist', path), 'utf8');
  const linked = (path: string, rel: string): string | undefined =>
    new RegExp(`<a href="([^"]+)" rel="${rel}">`).exec(read(path))?.[1];
  const page = await open('index.html', { viewport: DESKTOP });
  const menu = await page
    .locator('#tsd-nav-container a[href*="/documents/"]')
    .evaluateAll((links) => links.map((link) => new URL((link as HTMLAnchorElement).href).pathname.slice(1)));
  const names = menu.map((path) => path.replace('documents/', ''));
  expect(names[0]).toBe('Getting_started.html');
  expect(menu.map((path) => linked(path, 'next'))).toEqual([...names.slice(1), undefined]);
  expect(menu.map((path) => linked(path, 'prev'))).toEqual([undefined, ...names.slice(0, -1)]);
});
