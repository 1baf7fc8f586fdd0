import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { BehaviorSubject } from 'rxjs';
import { expect, onTestFinished, test } from 'vitest';
import { serveBoard } from '../../../src/addons/monitor/board/serve-board.js';
import { hostMember, WITH_HOSTS } from '../../support/host-status.js';
import { startBrowser } from './support/browsers.js';

test('the board fits a phone, is accessible, follows its pool, and says when it gets no answer', async () => {
  const status$ = new BehaviorSubject(WITH_HOSTS);
  const board = await serveBoard({ status$ }, { port: 0 });
  onTestFinished(board.close);
  const browser = await startBrowser('chromium');
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 360, height: 640 } });
  const complaints: string[] = [];
  page.on('console', (message) => complaints.push(message.text()));
  await page.goto(board.url);
  status$.next({ ...WITH_HOSTS, workers: [hostMember(4, 'idle', '<u>new')] });
  await page.getByText('near <u>new').waitFor();
  expect(complaints).toEqual([]);
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360);

  // The page stands still while text is selected.
  await page.locator('h1').selectText();
  await page.evaluate(readFileSync(createRequire(import.meta.url).resolve('axe-core'), 'utf8'));
  expect(await page.evaluate('axe.run().then(({ violations }) => violations.map(({ id }) => id))')).toEqual([]);
  await page.evaluate('getSelection().empty()');
  await board.close();
  await page.getByRole('alert').waitFor();
});
