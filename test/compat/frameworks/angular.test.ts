import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { preview } from 'vite';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../support/nats/nats-server.mjs';
import { start, temporaryFolder } from '../../support/programs.js';
import { type Axe, type Page, startBrowser } from '../browser/support/browsers.js';
import { browserBuildIn } from '../browser/support/builds.js';
import { codeIn } from '../consumers/build-app.js';
import { prepareApp } from './app-copies.mjs';

const AXE = createRequire(import.meta.url).resolve('axe-core');

const ng = (folder: string, ...args: string[]) =>
  start(join(folder, 'node_modules/.bin/ng'), args, folder, { NO_COLOR: '1' });

async function openPage(port: number) {
  const browser = await startBrowser('chromium');
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  const errors: Error[] = [];
  page.on('pageerror', (error) => errors.push(error));
  await page.goto(`http://127.0.0.1:${port}/`);
  return { page, errors };
}

/** Builds the app for production, which must print no warning, and serves it without the headers for isolation. */
async function openApp(...buildArgs: string[]) {
  const folder = prepareApp('angular');
  expect(readFileSync(join(folder, 'angular.json'), 'utf8')).not.toContain('allowedCommonJsDependencies');
  const { code, stdout, stderr } = await ng(folder, 'build', ...buildArgs).ended;
  expect(code, `${stdout}${stderr}`).toBe(0);
  expect(`${stdout}${stderr}`).not.toMatch(/warning/i);

  const output = join(folder, 'dist/app/browser');
  expect(browserBuildIn(codeIn(output))).toBe('production');
  const server = await preview({
    root: join(folder, 'dist/app'),
    configFile: false,
    logLevel: 'silent',
    build: { outDir: 'browser' },
    preview: { host: '127.0.0.1', port: 0 },
  });
  onTestFinished(() => server.close());
  return { ...(await openPage((server.httpServer.address() as { port: number }).port)), output };
}

/** The page names its entry script and preloads what that imports. The pool is in a deferred chunk. */
function expectPoolDeferred(output: string): void {
  const initial = readFileSync(join(output, 'index.html'), 'utf8').match(/[\w-]+\.js/g) ?? [];
  expect(initial).toContain('main.js');
  expect(initial.filter((name) => readFileSync(join(output, name), 'utf8').includes('WorkerLostError'))).toEqual([]);
}

/** Blocks a worker's thread at the line `PAUSE`, until its request is answered. */
const PAUSE = `{
  const { match } = String.prototype;
  String.prototype.match = function (pattern) {
    if (this.valueOf() === 'PAUSE') {
      const request = new XMLHttpRequest();
      request.open('GET', '/pause', false);
      request.send();
    }
    return match.call(this, pattern);
  };
}`;

/** The solver reports once in 1,000 lines, and so just before this pause. */
const PAUSED_HALFWAY = Array<string>(2_000).fill('word').with(1_000, 'PAUSE').join('\n');

/** Lets a test decide when workers start, and when they get past a line `PAUSE`, so that nothing depends on speed. */
async function holdWorkers(page: Page) {
  const started = Promise.withResolvers<void>();
  const resumed = Promise.withResolvers<void>();
  await page.route('**/worker-*.js', async (route) => {
    const response = await route.fetch();
    await started.promise;
    await route.fulfill({ response, body: `${PAUSE}${await response.text()}` });
  });
  await page.route('**/pause', (route) => resumed.promise.then(() => route.fulfill()));
  return { letStart: started.resolve, resume: resumed.resolve };
}

const choose = (page: Page, text: string) =>
  page.getByLabel('Text file').setInputFiles({ name: 'words.txt', mimeType: 'text/plain', buffer: Buffer.from(text) });

const expectStatus = (page: Page, expected: RegExp) =>
  expect.poll(async () => (await page.getByRole('status').textContent())?.trim()).toMatch(expected);

const expectProgress = (page: Page, expected: number) =>
  expect.poll(() => page.getByRole('progressbar', { name: 'Progress' }).getAttribute('value')).toBe(`${expected}`);

async function expectAccessible(page: Page): Promise<void> {
  await page.addScriptTag({ path: AXE });
  const violations = await page.evaluate(
    async () => (await (globalThis as unknown as { axe: Axe }).axe.run()).violations,
  );
  expect(violations.map(({ id }) => id)).toEqual([]);
}

test("the guide's page builds without a warning, and shows progress, a failure, a cancellation and results", async () => {
  const { page, errors, output } = await openApp();
  expectPoolDeferred(output);
  const { letStart, resume } = await holdWorkers(page);
  const cancel = page.getByRole('button', { name: 'Cancel' });

  // This file is gone when the worker wants to read it.
  const file = join(temporaryFolder(), 'gone.txt');
  writeFileSync(file, 'one two');
  await page.getByLabel('Text file').setInputFiles(file);
  await expectStatus(page, /^Waiting$/);
  rmSync(file);
  letStart();
  await expectStatus(page, /^Failed: \S/);
  expect(await cancel.count()).toBe(0);

  for (const showsProgress of [false, true]) {
    await page.getByLabel('Show progress').setChecked(showsProgress);
    await choose(page, PAUSED_HALFWAY);
    await expectStatus(page, /^Counting$/);
    if (showsProgress) await expectProgress(page, 0.5);
    await expectAccessible(page);
    await cancel.click();
    await expectStatus(page, /^Cancelled$/);
    await page.getByRole('button', { name: 'Count again' }).click();
    await expectStatus(page, /^Counting$/);
    await cancel.click();
    await expectStatus(page, /^Cancelled$/);

    // The cancelled tasks may still block both workers, and the pool must then replace one.
    await choose(page, 'one two\nthree four\n');
    await expectStatus(page, /^4 words$/);
    await choose(page, '');
    await expectStatus(page, /^0 words$/);
  }

  await choose(page, PAUSED_HALFWAY);
  await expectProgress(page, 0.5);
  resume();
  await expectStatus(page, /^2000 words$/);
  expect(await cancel.count()).toBe(0);
  expect(errors).toEqual([]);
});

test("ng serve isolates the guide's page, and its worker counts a file", async () => {
  const [port] = (await freePorts(1)) as [number];
  const server = ng(prepareApp('angular'), 'serve', '--host', '127.0.0.1', '--port', `${port}`);
  await server.until('stdout', /Local:/);
  const { page, errors } = await openPage(port);
  expect(await page.evaluate('crossOriginIsolated')).toBe(true);
  await choose(page, 'one two\nthree');
  await expectStatus(page, /^3 words$/);
  expect(errors).toEqual([]);
});

test("ng test passes the guide's tests in jsdom", async () => {
  const { code, stdout, stderr } = await ng(prepareApp('angular'), 'test', '--no-watch').ended;
  expect(code, `${stdout}${stderr}`).toBe(0);
  expect(stdout).toMatch(/Tests +4 passed \(4\)/);
  expect(stderr).toBe('');
});

test('an Angular app shows results as they arrive, and cancels its tasks when the component is destroyed', async () => {
  const { page, errors, output } = await openApp('--configuration', 'list');
  expectPoolDeferred(output);

  const results = page.getByRole('listitem');
  await expect.poll(() => results.allTextContents()).toContain('9592 primes below 100000');
  await expect.poll(() => results.count()).toBeGreaterThan(3);

  // The list never ends by itself: the tasks only stop if they are cancelled.
  await page.getByRole('button', { name: 'Close the list' }).click();
  await expect.poll(() => page.locator('p').textContent()).toMatch(/^\d+ tasks done, 0 running$/);
  expect(await results.count()).toBe(0);
  expect(errors).toEqual([]);
});

test('an Angular app with zone.js shows results from a plain field, and is stable while its pool is open', async () => {
  const { page, errors } = await openApp('--configuration', 'zone');
  for (const [limit, shown] of Object.entries({ 10: '4', 100: '4, 25', 1000: '4, 25, 168' })) {
    await page.locator('input').fill(limit);
    await page.locator('input').blur();
    await expect.poll(() => page.locator('output').textContent()).toBe(shown);
    expect(await page.locator('body').getAttribute('class')).toBe('stable');
  }
  expect(errors).toEqual([]);
});

test('an NgRx effect loads the pool lazily, outlives failed tasks and cancels outdated ones', async () => {
  const { page, errors } = await openApp('--configuration', 'ngrx');
  const shown = () => page.locator('output').textContent();
  const hasLoadedPool = () =>
    page.evaluate(async () => {
      const files = performance.getEntriesByType('resource').filter(({ name }) => name.endsWith('.js'));
      const scripts = await Promise.all(files.map(async ({ name }) => (await fetch(name)).text()));
      return scripts.some((script) => script.includes('maxQueue'));
    });
  await expect.poll(shown).toBe('Enter a limit');
  expect(await hasLoadedPool()).toBe(false);

  // NgRx resubscribes to an effect after each of its first ten errors.
  for (let round = 0; round < 12; round++) {
    await page.locator('input').fill('-1');
    await expect.poll(shown).toMatch(/^Failed: .*the limit must not be negative/);
    await page.locator('input').fill('100');
    await expect.poll(shown).toBe('25 primes');
  }
  expect(await hasLoadedPool()).toBe(true);

  // This task would occupy the only worker for years.
  await page.locator('input').fill('1000000000000');
  await expect.poll(shown).toBe('Counting');
  await page.locator('input').fill('1000');
  await expect.poll(shown).toBe('168 primes');
  expect(errors).toEqual([]);
});
