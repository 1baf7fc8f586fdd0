import { describe, expect, test } from 'vitest';
import { usePage } from '../support/page.js';

const openPage = usePage<typeof import('./resilience/page.js')>('resilience');

describe('while the server drops connections', () => {
  const networkError = expect.stringMatching(/^SpawnError.*network/);

  test('waiting work fails, and the pool recovers afterwards', async () => {
    let isOffline = true;
    const page = await openPage({ drops: (path) => isOffline && path.includes('worker') });
    expect(await page.call('failuresInOrder')).toEqual([
      ['waitUntilReady', networkError],
      ['run', networkError],
      ['stream', networkError],
    ]);
    isOffline = false;
    await expect.poll(() => page.call('double', 21)).toBe(42);
  });

  test('workerPool fails', async () => {
    const page = await openPage({ drops: (path) => path.includes('worker') });
    expect(await page.call('runOnce', 'double')).toEqual(networkError);
  });
});

test('the default size is at most 8, and an explicit size wins', async () => {
  const page = await openPage();
  expect(await page.call('countWorkers', 3)).toBe(3);
  expect(await page.call('countWorkers', 32)).toBe(8);
  expect(await page.call('countWorkers', 32, 9)).toBe(9);
});

describe('a stray error', () => {
  test.each(['listener', 'onerror', 'rejection'])('does not end a thread that handles it (%s)', async (kind) => {
    const page = await openPage();
    expect(await page.call('runOnce', 'stray', kind)).toBe('survived');
    expect(await page.call('schedule', 'stray', kind)).toBe(42);
  });

  test('does not end a worker that handles it while loading', async () => {
    const page = await openPage();
    expect(await page.call('runOnce', 'stray', 'loading')).toBe('survived');
  });

  test('ends a worker whose listener does not handle it', async () => {
    const page = await openPage();
    expect(await page.call('runOnce', 'stray', 'unhandled')).toMatch(/^WorkerLostError.*unhandled/);
  });

  test('ends a worker that does not handle it while loading', async () => {
    const page = await openPage();
    expect(await page.call('runOnce', 'broken-codec')).toContain('no codec');
  }, 60_000);

  test.each(['before', 'after'])(
    'is not hidden by a handled one, if it comes %s exposeSolver',
    async (when) => {
      const page = await openPage();
      expect(await page.call('runOnce', 'two-errors', when)).toContain('no codec');
    },
    60_000,
  );

  test('is reported if it keeps a file from exposing anything', async () => {
    const page = await openPage();
    expect(await page.call('runOnce', 'rejects')).toContain('no codec');
    expect(await page.call('schedule', 'rejects')).toContain('no codec');
  });
});

test('an unhandled rejection that no task has failed with makes close reject, unless it is a cancellation', async () => {
  const page = await openPage();
  for (const kind of ['error', 'string']) {
    expect(await page.call('closeAfterRejection', kind)).toMatch(/^UnhandledRejectionError.*not saved/);
  }
  expect(await page.call('closeAfterRejection', 'cancelled')).toBe('closed');
});

test('a message listener that throws is named as a cause, and the bundler is not', async () => {
  const page = await openPage();
  const error = await page.call('runOnce', 'listener');
  expect(error).toMatch(/^SpawnError.*JSON.*message listener/);
  expect(error).not.toContain('new Worker');
});
