import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { createPool, pullFrom, solveWith } from 'rearguard';
import { report } from 'rearguard/report';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { ROOT } from './support/app.js';
import { startBrowser } from './support/browsers.js';

const AXE = createRequire(import.meta.url).resolve('axe-core');
const HOME = join(ROOT, 'build/browser/report');
const PAGES = { few: 10, many: 20_000 };

let browser: Browser;

/** Writes the report of a run with the given number of tasks, one of which fails and one of which crashes a worker. */
async function write(name: string, count: number): Promise<void> {
  const pool = createPool(new URL('../../fixtures/any.worker.mjs', import.meta.url), {
    size: 2,
  });
  const end = report(pool, join(HOME, `${name}.html`), { includeTasks: true });
  const tasks = Array.from({ length: count }, (_, value) => ({ do: 'echo', value: `<b>${value}</b></script>` }));
  const poor = { do: 'throw', message: '</script><i>no' };
  await pullFrom([poor, { do: 'exit', code: 3 }, ...tasks])
    .pipe(solveWith(pool, { deadLetters: { next: () => undefined } }))
    .forEach(() => {});
  end();
  await pool.close();
}

beforeAll(async () => {
  mkdirSync(HOME, { recursive: true });
  await Promise.all(Object.entries(PAGES).map(([name, count]) => write(name, count)));
  browser = await startBrowser('chromium');
});
afterAll(() => browser?.close());
afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));

async function open(name: string, look: object): Promise<{ page: Page; errors: string[] }> {
  const page = await (await browser.newContext(look)).newPage();
  const errors: string[] = [];
  page.on('pageerror', ({ message }) => errors.push(message));
  page.on('console', (message) => errors.push(message.text()));
  page.on('request', (request) => {
    if (!request.url().startsWith('file:')) errors.push(`asks for ${request.url()}`);
  });
  await page.goto(pathToFileURL(join(HOME, `${name}.html`)).href);
  await page.locator('figure svg').first().waitFor();
  return { page, errors };
}

const looks = (['light', 'dark'] as const).flatMap((colorScheme) =>
  [390, 1280].map((width) => ({ colorScheme, width, viewport: { width, height: 800 } })),
);

/** Writes the page `many` again, as if there had been a thousand times as many tasks. */
function multiply(): void {
  const page = readFileSync(join(HOME, 'many.html'), 'utf8');
  const [, text] = /id="run">(.*?)<\/script>/s.exec(page) as unknown as [string, string];
  const run = JSON.parse(text) as { doneByTime: number[]; durations: [number, number][] };
  const doneByTime = run.doneByTime.map((count) => 1_000 * count);
  const durations = run.durations.map(([step, count]) => [step, 1_000 * count]);
  const more = JSON.stringify({ ...run, doneByTime, durations }).replaceAll('<', '\\u003c');
  writeFileSync(
    join(HOME, 'millions.html'),
    page.replace(text, () => more),
  );
}

test('the charts of millions of tasks have room for their numbers, and short tasks can be seen', async () => {
  multiply();
  const { page } = await open('millions', { viewport: { width: 390, height: 800 } });
  const cutOff = await page.locator('figure svg').evaluateAll((charts) =>
    charts.flatMap((chart) => {
      const { left } = chart.getBoundingClientRect();
      const labels = [...chart.querySelectorAll('text')];
      return labels.filter((label) => label.getBoundingClientRect().left < left).map((label) => label.textContent);
    }),
  );
  expect(cutOff).toEqual([]);
  const strengths = await page
    .locator('figure svg')
    .first()
    .locator('rect[fill-opacity]')
    .evaluateAll((areas) => areas.map((area) => Number(area.getAttribute('fill-opacity'))));
  expect(Math.min(...strengths)).toBeGreaterThan(0.3);
});

test.each([390, 1280])('the axis labels of the histogram do not overlap, %i px wide', async (width) => {
  const { page } = await open('many', { viewport: { width, height: 800 } });
  const boxes = await page
    .locator('svg[aria-label*="Run time distribution"] text[text-anchor=middle]')
    .evaluateAll((labels) => labels.map((label) => label.getBoundingClientRect().toJSON() as DOMRect));
  expect(boxes.length).toBeGreaterThan(1);
  expect(boxes.filter(({ left }, i) => left <= (boxes[i - 1]?.right ?? 0))).toEqual([]);
});

test('failures come first, and the timeline reports them', async () => {
  const { page } = await open('many', { viewport: { width: 1280, height: 800 } });
  expect(await page.locator('h2').first().innerText()).toBe('Failed');
  expect(await page.locator('.failure', { hasText: '</script><i>no' }).innerText()).toMatch(
    /^at .*\.mjs:\d+:\d+, 1 attempt/m,
  );
  await page.locator('figure rect[fill="var(--failed)"]').first().hover({ force: true });
  expect(await page.locator('.tip:visible').innerText()).toMatch(/^\d tasks? failed after /);
});

test('a worker and its replacement share a slot, and keep their own ids', async () => {
  const pool = createPool(new URL('../../fixtures/any.worker.mjs', import.meta.url), { size: 1 });
  report(pool, join(HOME, 'slots.html'), { includeTasks: true });
  await expect(pool.run({ do: 'exit', code: 3 })).rejects.toThrow();
  await expect(pool.run({ do: 'throw', message: 'last' })).rejects.toThrow();
  const id = pool.status.lostWorkers + 1;
  await pool.close();
  const { page } = await open('slots', { viewport: { width: 1280, height: 800 } });
  expect(await page.locator('svg text[text-anchor=end]').allTextContents()).toEqual(['failed', 'slot 1']);
  expect(await page.locator('tr', { hasText: 'last' }).innerText()).toContain(`\t1\t${id}\t`);
  await page.locator('figure path[stroke="var(--failed)"]').first().hover({ force: true });
  expect(await page.locator('.tip:visible').innerText()).toMatch(/^worker 1 lost after /);
  const tips = await page.locator('figure rect[stroke]').evaluateAll((bars) =>
    bars.map((bar) => {
      const { right, top } = bar.getBoundingClientRect();
      bar.dispatchEvent(new MouseEvent('click', { bubbles: true, clientX: right - 1, clientY: top + 1 }));
      return document.querySelector('.tip')?.textContent;
    }),
  );
  expect(tips).toContainEqual(expect.stringContaining(`on worker ${id}, failed`));
});

test('the report of a run without tasks says so', async () => {
  const pool = createPool(new URL('../../fixtures/any.worker.mjs', import.meta.url), { size: 1 });
  report(pool, join(HOME, 'none.html'));
  await pool.close();
  const page = await browser.newPage();
  await page.goto(pathToFileURL(join(HOME, 'none.html')).href);
  expect(await page.locator('main').innerText()).toContain('No task ran.');
});

describe.each(Object.keys(PAGES))('the report of a run with %s tasks', (name) => {
  test.each(looks)('is accessible, $colorScheme, $width px wide', async (look) => {
    const { page, errors } = await open(name, look);
    await page.addScriptTag({ path: AXE });
    const violations = await page.evaluate(async () => {
      const { axe } = window as unknown as { axe: typeof import('axe-core') };
      const found = await axe.run({ runOnly: { type: 'tag', values: ['wcag2a', 'wcag2aa', 'wcag21aa', 'wcag22aa'] } });
      return found.violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html.slice(0, 200)}`));
    });
    expect(violations).toEqual([]);
    expect(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth)).toBeLessThanOrEqual(0);
    expect(errors).toEqual([]);
  });

  test('shows what happened, and tasks as text', async () => {
    const { page } = await open(name, { viewport: { width: 1280, height: 800 } });
    const text = await page.locator('main').innerText();
    expect(text).toMatch(new RegExp(`^${PAGES[name as keyof typeof PAGES].toLocaleString('en')}\\s+tasks done`, 'm'));
    expect(text).toContain('Error: </script><i>no');
    expect(text).toContain("{ do: 'throw', message: '</script><i>no' }");
    expect(text).toMatch(/\{ do: 'echo', value: '<b>\d+<\/b><\/script>' \}/);
    expect(text).toContain('exited with code 3');
    expect(await page.locator('main code b, main i').count()).toBe(0);
    const file = readFileSync(join(HOME, `${name}.html`), 'utf8');
    expect(file.length).toBeLessThan(300_000);
  });
});
