import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { withFrameworks } from './framework-table.js';
import { filesIn, PAGES, read, root, shownIn, unboundCode, upToDate } from './pages.js';

const shown = new Set(PAGES.flatMap((page) => shownIn(read(page))));

describe.each(PAGES)('%s', (page) => {
  // `npm run test:compat -- --project docs --update` brings the page up to date.
  it('shows its examples as they are, and what they print', async () => {
    await expect(withFrameworks(await upToDate(read(page)))).toMatchFileSnapshot(fileURLToPath(new URL(page, root)));
  });

  it('shows no code but that of files', () => {
    expect(unboundCode(read(page))).toEqual([]);
  });
});

/** Stand-ins for what an example needs around it; pages lead to them. */
const AROUND = /\/(?:flaky-server|small-site)\.ts$/;

it.each([
  ...filesIn('docs/snippets/guides', '.ts', '.js'),
  ...filesIn('docs/snippets/how-to', '.ts', '.js', '.sh', '.ndjson', '.yaml').filter((file) => !AROUND.test(file)),
  ...filesIn('docs/snippets/landing-page', '.js'),
  ...filesIn('docs/snippets/moving-over', '.js', '.sh'),
  ...filesIn('docs/snippets/readme', '.ts', '.js'),
])('%s is shown somewhere', (file) => {
  expect(shown).toContain(file);
});
