import { expect, test } from 'vitest';
import { serveSmallApp } from './support/small-app.js';

test('the Pool of rearguard/threads replaces a worker with an uncaught error, and detects a missing file', async () => {
  const { url, page } = await serveSmallApp('threads-pool');
  const printed = page.waitForEvent('console', (message) => message.type() === 'log');
  await page.goto(url);
  expect((await printed).text()).toBe('WorkerLostError, 3, the worker file could not be loaded');
});
