import { expect, test } from 'vitest';
import { usePage } from '../support/page.js';

const openPage = usePage<typeof import('./isolation/page.js')>('isolation');

test.each([true, false])('a pool runs a task in a worker whose crossOriginIsolated is %s', async (isolated) => {
  const page = await openPage({ isolated });
  expect(await page.call('double', 21)).toEqual({ doubled: 42, isolated, sharesMemory: isolated });
});

// WebKit does this to some isolated pages: see test/upstream/webkit-blocks-revalidated-worker.sh.
test('a pool starts another worker if the first fails to load', async () => {
  const page = await openPage({ isolated: true });
  expect(await page.call('double', 21, ['/missing.worker.js'])).toMatchObject({ doubled: 42 });
});
