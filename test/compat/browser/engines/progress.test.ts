import { expect, test } from 'vitest';
import { usePage } from '../support/page.js';

const openPage = usePage<typeof import('./progress/page.js')>('progress');

test('runWithProgress$ starts again after a crash, and then emits the reports and the result', async () => {
  const page = await openPage();
  expect(await page.call('eventsOf', -2)).toEqual([
    { type: 'started', attempt: 1 },
    { type: 'started', attempt: 2 },
    { type: 'progress', progress: 1 },
    { type: 'progress', progress: 2 },
    { type: 'result', result: 'done' },
  ]);
});

test('runWithProgress$ ends a flood of reports with the last one', async () => {
  const page = await openPage();
  const count = 100_000;
  const events = await page.call('eventsOf', count);
  expect(events.at(-2)).toEqual({ type: 'progress', progress: count });
  expect(events.length).toBeLessThan(count / 100);
});
