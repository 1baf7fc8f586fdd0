import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import type { BrowserName } from '../../support/browsers.mjs';
import { runProgram } from '../../support/launch.mjs';
import { IS_RELEASE } from '../release.js';
import { ROOT, type Served, serveExample } from './support/app.js';
import { BROWSER, startBrowser } from './support/browsers.js';

/** UPDATE_SCREENSHOTS regenerates the screenshot in the docs. Otherwise, screenshots are only written to `build`. */
const screenshotOf = ({ browser, isolated }: Way): string =>
  process.env.UPDATE_SCREENSHOTS && browser === 'chromium' && isolated
    ? join(ROOT, 'docs/assets/images/demo.jpg')
    : join(ROOT, `build/browser/demo-${browser}${isolated ? '' : '-not-isolated'}.jpg`);

interface Way {
  readonly browser: BrowserName;
  readonly isolated: boolean;
}
const ways: Way[] = (IS_RELEASE ? [true, false] : [true]).map((isolated) => ({ browser: BROWSER, isolated }));

interface Device extends BrowserContextOptions {
  readonly cores?: number;
}

let browser: Browser;
let served: Served;
let page: Page;
let complaints: string[];

const text = async (selector: string): Promise<string> => (await page.locator(selector).textContent()) ?? '';
const drawn = async (): Promise<void> => {
  await expect.poll(() => page.evaluate(() => document.body.dataset.picture)).toBe('complete');
};
const states = (): Promise<string[]> => page.locator('.member .state').allTextContents();
const count = async (entry: string): Promise<number> => Number((await text(`.entry.${entry} dd`)).replace(',', ''));

/**
 * Performs an action and waits for a transient state. The page observes it, because polling from the test could miss
 * it.
 */
async function appears(selector: string, act: () => Promise<void>): Promise<void> {
  const watch = await page.evaluateHandle((wanted) => {
    const state = { isSeen: false };
    new MutationObserver(() => {
      state.isSeen ||= document.querySelector(wanted) !== null;
    }).observe(document.body, { attributes: true, childList: true, subtree: true });
    return state;
  }, selector);
  await act();
  await expect.poll(() => watch.evaluate(({ isSeen }) => isSeen)).toBe(true);
}

/** Runs in the page during every test, and fails it by logging any gauge that reads more than its limit, or has none. */
function reportExceededGauges(): void {
  new MutationObserver(() => {
    for (const bar of document.querySelectorAll('.bar')) {
      const [value, limit] = bar.querySelector('.value')?.textContent?.split('/') ?? [];
      if (value && !(Number(value) <= Number(limit))) console.error(`exceeded: ${bar.textContent}`);
    }
  }).observe(document, { characterData: true, childList: true, subtree: true });
}

/** Waits until the result buffer is full, the scheduler waits and all workers are idle. */
async function backedUp(): Promise<void> {
  await page.waitForFunction(() => {
    const { ariaValueNow, ariaValueMax } = document.querySelector('.buffer [role=meter]') as Element;
    return (
      ariaValueNow === ariaValueMax && !document.querySelector('.member:not([data-state=idle], [data-state=waiting])')
    );
  });
}

/** Runs in the page during every test, and fails it if the scheduler is shown as busy under backpressure. */
function reportBusyScheduler(): void {
  new MutationObserver(() => {
    const headline = document.querySelector('#pressure')?.textContent;
    if (headline?.includes('wait') && document.querySelector('.member[data-state=busy] .hint'))
      console.error(`the scheduler is busy, but the headline is "${headline}"`);
  }).observe(document, { characterData: true, childList: true, subtree: true });
}

async function open({ cores, ...options }: Device): Promise<void> {
  page = await (await browser.newContext(options)).newPage();
  complaints = [];
  page.on('console', (message) => complaints.push(message.text()));
  page.on('pageerror', (error) => complaints.push(String(error)));
  await page.addInitScript(reportExceededGauges);
  await page.addInitScript(reportBusyScheduler);
  if (cores)
    await page.addInitScript((value) => Object.defineProperty(navigator, 'hardwareConcurrency', { value }), cores);
  await page.goto(served.url);
  await page.locator('.member').nth(1).waitFor();
}

/** Starts the browser and serves the demo, and opens the page for each test. */
function useDemo(way: Way, options: Device): void {
  beforeAll(async () => {
    [browser, served] = await Promise.all([
      startBrowser(way.browser),
      serveExample('examples/demos/mandelbrot', 'build/demo', way),
    ]);
    expect(served.warnings).toEqual([]);
  });
  afterAll(async () => {
    await served?.close();
    await browser?.close();
  });
  beforeEach(() => open(options));
  afterEach(async () => {
    await page.context().close();
    // Without shared memory, a slow tile of an outdated view costs its worker, which may happen often enough to warn.
    expect(complaints.filter((complaint) => !complaint.includes('REARGUARD_ABORT_IGNORED'))).toEqual([]);
  });
}

describe.each(ways)('in $browser, isolated: $isolated', (way) => {
  // Each test computes whole pictures. Only those that act in the middle of one need it large.
  const viewport = way.isolated ? { width: 1440, height: 900 } : { width: 960, height: 600 };
  useDemo(way, { viewport, colorScheme: 'dark' });

  test('the picture is fully drawn, every member is listed, and the task counts balance', async () => {
    await drawn();
    await expect.poll(states).toEqual(['stopped', ...Array(await workers()).fill('idle')]);
    await expect.poll(() => text('#progress')).toBe('complete');
    await expect.poll(() => text('#balance')).toContain('✓');
    const colours = await page.evaluate(() => {
      const canvas = document.querySelector('canvas') as HTMLCanvasElement;
      const { data } = (canvas.getContext('2d') as CanvasRenderingContext2D).getImageData(
        0,
        0,
        canvas.width,
        canvas.height,
      );
      const seen = new Set<number>();
      for (let at = 0; at < data.length; at += 4 * 997) seen.add(((data[at] ?? 0) << 16) | ((data[at + 1] ?? 0) << 8));
      return seen.size;
    });
    expect(colours).toBeGreaterThan(100);
  });

  test('the picture completes although a worker is killed and a poisoned tile fails', async () => {
    await drawn();
    await appears('.member[data-state=lost]', () => page.keyboard.press('k'));
    await page.locator('canvas').press('+');
    await page.keyboard.press('p');
    await expect.poll(() => count('failed')).toBe(1);
    await expect.poll(() => text('#log')).toContain('failed after 3 attempts');
    await drawn();
    await expect.poll(() => text('#balance')).toContain('✓');
    complaints = complaints.filter((complaint) => !complaint.includes('REARGUARD_WORKER_CRASHED'));
  });

  // The rest does not depend on shared memory.
  if (!way.isolated) return;

  test('tiles of an outdated view are cancelled', async () => {
    await page.locator('canvas').focus();
    await page.keyboard.press('h');
    await page.keyboard.press('+');
    await expect.poll(() => count('queued')).toBeGreaterThan(0);
    await page.keyboard.press('ArrowRight');
    await expect.poll(() => count('cancelled')).toBeGreaterThan(0);
    await page.keyboard.press('h');
    await drawn();
  });

  test('while it is paused no task is dispatched, and the scheduler waits', async () => {
    await page.locator('#pause').click();
    expect(await page.locator('#pause').getAttribute('aria-pressed')).toBe('true');
    await expect.poll(() => text('#pressure')).toBe('paused');
    await page.locator('canvas').press('+');
    await expect.poll(() => count('queued')).toBe(32 + (await workers()));
    await expect.poll(states).toContain('waiting');
    expect(await text('#pressure')).toBe('paused');
    await page.locator('#pause').click();
    await drawn();
  });

  test('a slow consumer fills the result buffer, and the workers and the scheduler wait', async () => {
    await drawn();
    const toggle = page.getByRole('switch', { name: 'Slow consumer' });
    await toggle.check();
    await backedUp();
    await expect.poll(() => text('#pressure')).toBe('waiting for the consumer');
    await toggle.uncheck();
    await drawn();
    await expect.poll(() => text('.buffer .value')).toBe(`0/${32 + (await workers())}`);
  });

  test('no gauge is exceeded when a full pool gets a new view and a poisoned tile, and is drained', async () => {
    await page.keyboard.press('s');
    await backedUp();
    const cancelled = await count('cancelled');
    await page.locator('canvas').press('+');
    await expect.poll(() => count('cancelled')).toBeGreaterThan(cancelled);
    await backedUp();
    await page.keyboard.press('h');
    await page.keyboard.press('p');
    await expect.poll(() => count('queued')).toBe(33 + (await workers()));
    await page.keyboard.press('h');
    await expect.poll(() => count('failed')).toBe(1);
    await backedUp();
    await page.keyboard.press('d');
    await expect.poll(() => text('#summary')).toBe('all stopped');
  });

  test('drain finishes the accepted tiles, shows the progress, and the pool can start again', async () => {
    await drawn();
    await page.locator('canvas').focus();
    // The pause keeps the picture from being complete too early. The drain ends it.
    await page.keyboard.press('h');
    await page.keyboard.press('+');
    await page.waitForFunction(() => document.body.dataset.picture === 'drawing');
    await expect.poll(() => count('queued')).toBeGreaterThan(0);
    await page.keyboard.press('d');
    await expect.poll(() => text('#progress')).toMatch(/^stopped at \d+ %$/);
    await expect.poll(() => text('#drain')).toContain('Start again');
    await expect.poll(() => text('#summary')).toBe('all stopped');
    await expect.poll(() => page.workers().length).toBe(0);
    await page.locator('#drain').click();
    await drawn();
  });

  test('it looks as it does in the README', async () => {
    await drawn();
    const canvas = page.locator('canvas');
    await canvas.hover({ position: { x: 420, y: 330 } });
    await appears('[data-picture=drawing]', () => page.mouse.wheel(0, -420));
    await drawn();
    await canvas.hover({ position: { x: 860, y: 160 } });
    await page.keyboard.press('s');
    await backedUp();
    await page.keyboard.press('p');
    await expect.poll(() => text('#log')).toContain('failed after');
    await backedUp();
    await page.evaluate(() => Promise.allSettled(document.getAnimations().map(({ finished }) => finished)));
    const path = screenshotOf(way);
    mkdirSync(dirname(path), { recursive: true });
    const picture = await page.screenshot({ path });
    expect(picture.byteLength).toBeGreaterThan(50_000);
  });
});

/** Playwright can imitate a phone only in Chromium. */
const phones = ways.filter(({ browser: name, isolated }) => IS_RELEASE && name === 'chromium' && isolated);

describe.each(phones)('on a phone', (way) => {
  const phone = { viewport: { width: 390, height: 844 }, deviceScaleFactor: 2, hasTouch: true, isMobile: true };
  useDemo(way, { ...phone, colorScheme: 'light', reducedMotion: 'reduce' });

  test('nothing is cut off, and every button is large enough for a finger', async () => {
    const wide = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    expect(wide).toBeLessThanOrEqual(0);
    for (const button of await page.locator('button').all()) {
      const box = await button.boundingBox();
      expect(box?.height).toBeGreaterThanOrEqual(44);
      expect((box?.y ?? 0) + (box?.height ?? 0)).toBeLessThanOrEqual(844);
    }
    await drawn();
  });

  test('respects the preference for reduced motion', async () => {
    const moving = await page.evaluate(
      () =>
        [...document.querySelectorAll('*')].filter((each) => {
          const { transitionDuration, animationName } = getComputedStyle(each);
          return transitionDuration !== '0s' || animationName !== 'none';
        }).length,
    );
    expect(moving).toBe(0);
    await drawn();
  });
});

const SMALL_SCREENS = [
  { width: 1280, height: 720 },
  { width: 390, height: 664 },
];

describe.each(IS_RELEASE ? SMALL_SCREENS : [])('with eight cores at $width × $height', (viewport) => {
  useDemo({ browser: BROWSER, isolated: true }, { viewport, cores: 8 });

  test('the three gauges are above the buttons without scrolling', async () => {
    await page.locator('.member').nth(8).waitFor();
    const edges = (selector: string): Promise<DOMRect> =>
      page.locator(selector).evaluate((found) => found.getBoundingClientRect().toJSON());
    const [gauges, buttons] = await Promise.all([edges('#bars'), edges('.controls')]);
    expect(gauges.bottom).toBeLessThanOrEqual(buttons.top);
    expect(Math.floor(buttons.bottom)).toBeLessThanOrEqual(viewport.height);
    expect(await page.locator('.bar .label').allTextContents()).toEqual(['Queue', 'In flight', 'Result buffer']);
  });
});

test('the React demo shows the name and the logo', async () => {
  const site = await serveExample('examples/demos/react', 'build/react');
  onTestFinished(() => site.close());
  const visitor = await startBrowser(BROWSER);
  onTestFinished(() => visitor.close());
  const tab = await visitor.newPage();
  await tab.goto(site.url);
  expect(await tab.textContent('h1')).toContain('Rearguard');
  expect(await tab.locator('h1 img').evaluate((logo: HTMLImageElement) => logo.naturalWidth)).toBeGreaterThan(0);
});

test('installing the demos keeps their lock file, although it has an outdated copy of the root manifest', async () => {
  const clone = join(ROOT, `build/browser/clone-${BROWSER}`);
  const lock = 'examples/demos/package-lock.json';
  for (const file of [lock, 'examples/demos/package.json', 'examples/demos/.npmrc'])
    cpSync(join(ROOT, file), join(clone, file));
  const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  writeFileSync(join(clone, 'package.json'), JSON.stringify({ ...manifest, version: '99.0.0' }));
  await runProgram('npm', ['run', 'install:examples', '--', '--package-lock-only', '--offline'], { cwd: clone });
  expect(readFileSync(join(clone, lock), 'utf8')).toBe(readFileSync(join(ROOT, lock), 'utf8'));
});

const workers = (): Promise<number> => page.evaluate(() => Math.min(8, Math.max(2, navigator.hardwareConcurrency)));
