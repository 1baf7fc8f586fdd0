import { expect, test } from 'vitest';
import { BROWSER } from '../support/browsers.js';
import { usePage } from '../support/page.js';

const openPage = usePage<typeof import('./cloning/page.js')>('cloning');

const DEVELOPMENT = { esbuild: { conditions: ['development'] } };
const MEDIA = ['ImageBitmap', 'OffscreenCanvas', 'VideoFrame', 'AudioData'];

test('a transferred object is never cloned, not even by the checks in development', async () => {
  const page = await openPage(DEVELOPMENT);
  for (const kind of ['ArrayBuffer', 'ImageData', ...MEDIA]) {
    // Each side receives one. An ImageData must not be in a message at all, because its pixels would be copied.
    const copies = kind === 'ImageData' ? [0, 0] : [1, 1];
    expect(await page.call('roundTrip', kind)).toEqual({ kind, isOpen: [false, true], copies });
  }
  expect(await page.call('portRoundTrip')).toBe('hello');
  expect(await page.call('streamRoundTrip')).toBe(BROWSER === 'webkit' ? 'DataCloneError' : 'text');
});

test('media count against the byte limit of results and overflow.bytes', async () => {
  const page = await openPage();
  for (const kind of MEDIA) {
    expect(await page.call('waitingResults', kind), kind).toBeLessThan(110);
    expect(await page.call('overflow', kind), kind).toMatch(/^OverflowError/);
  }
});

test('media that never reach the application are closed', async () => {
  const page = await openPage(DEVELOPMENT);
  expect(await page.call('retryWithPayload')).toEqual([512, 512, 512, 512]);
  expect(await page.call('cancel')).toBe(false);
  expect(await page.call('leaks')).toEqual({ page: 0, worker: 0 });
  await page.call('waitingResults', 'ImageBitmap');
  // The consumer has taken the first.
  expect(await page.call('leaks')).toEqual({ page: 1, worker: 0 });
});

test('a result that waits behind a dead letter is closed when the consumer leaves', async () => {
  const page = await openPage();
  await page.call('leaveDuringDeadLetter');
  expect(await page.call('leaks')).toEqual({ page: 0, worker: 0 });
});

test('a result that onOutcome has received stays open, even if that throws', async () => {
  const page = await openPage();
  expect(await page.call('throwInOnOutcome')).toBe(true);
});

test.each([false, true])('batching is transparent (isolated: %s)', async (isolated) => {
  const page = await openPage({ isolated });
  expect(await page.call('incrementShared')).toEqual(Array(8).fill(1));
  expect(await page.call('reusedHeap')).toEqual([[1, 1], 'DataCloneError', 'DataCloneError', [4, 4]]);
  expect(await page.call('reusedPayload')).toEqual([{ n: 1 }, { n: 2 }, { n: 3 }, { n: 4 }]);
  expect(await page.call('resultBeforeEndlessTask')).toBe('finished');
});

// WebKit clones the `cause` of an error as a string, which a solver cannot change.
test.each(['array', 'namedProperty', 'map', 'mapValue', 'view', ...(BROWSER === 'webkit' ? [] : ['cause'])])(
  'the tasks of a batch share nothing that a solver can change: %s',
  async (kind) => {
    const page = await openPage();
    expect(await page.call('incrementInBatches', kind)).toEqual({ counts: [1], wasBatched: true });
  },
);

test('in development, a clone error has the path', async () => {
  const page = await openPage(DEVELOPMENT);
  expect(await page.call('cloneErrorMessage')).toBe('task.list[0] is a function, which cannot be cloned');
});

test('an instance is refused if it has data, but would arrive empty', async () => {
  const page = await openPage();
  const refused = expect.stringContaining('would arrive as an empty object');
  expect(await page.call('instancesWithoutFields')).toEqual({
    task: refused,
    inLargeTask: refused,
    result: refused,
    progress: refused,
    workerData: refused,
    withoutData: { zone: {} },
    platformObject: [1, 2],
  });
});

test('a value that is too deep for the browser fails its task, and not the pool', async () => {
  const page = await openPage();
  // Each engine has its own limits. A `SpawnError` would mean that the workers were blamed instead of the task.
  const ending = expect.toBeOneOf(['fulfilled', 'TaskError', 'WorkerLostError']);
  for (const depth of [1_000, 2_000, 3_000, 20_000]) {
    expect(await page.call('afterDeepValues', depth), `${depth}`).toEqual({ endings: [ending, ending], later: 'next' });
  }
});

test('a ReadableStream can be a result or a scheduler', async () => {
  const page = await openPage();
  expect(await page.call('streams')).toEqual({
    returned: [0, 1, 2],
    cancelled: 1,
    inThread: [0, 1, 2],
    inPage: ['text'],
  });
});
