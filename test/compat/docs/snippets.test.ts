import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { withFrameworks } from './framework-table.js';
import { filesIn, linksOf, PAGES, printedBy, read, root, shownIn, unboundCode, upToDate } from './pages.js';

const beside = (file: string, path: string): string => posix.join(posix.dirname(file), path);

/** What a reader can find: pages show it or link to it, or a doc comment includes it. */
const shown = new Set([
  ...PAGES.flatMap((page) => shownIn(read(page))),
  ...PAGES.flatMap((page) => linksOf(read(page)).map((link) => beside(page, link))),
  ...filesIn('src', '.ts').flatMap((file) =>
    [...read(file).matchAll(/\{@includeCode (\S+)\}/g)].map(([, path]) => beside(file, path as string)),
  ),
]);

describe.each(PAGES)('%s', (page) => {
  // `npm run test:e2e -- --project docs --update` brings the page up to date.
  it('shows its examples as they are, and what they print', async () => {
    await expect(withFrameworks(await upToDate(read(page)))).toMatchFileSnapshot(fileURLToPath(new URL(page, root)));
  });

  it('shows no code but that of files', () => {
    expect(unboundCode(read(page))).toEqual([]);
  });
});

// If no page shows what NAME.ts prints, NAME.out has it.
it.each(filesIn('docs/snippets', '.out'))('%s is what its example prints', async (file) => {
  await expect(await printedBy(file.replace(/\.out$/, '.ts'))).toMatchFileSnapshot(fileURLToPath(new URL(file, root)));
});

/** Stand-ins for what an example needs around it; pages lead to them. */
const AROUND = /\/(?:flaky-server|small-site)\.ts$/;

it.each([
  ...filesIn('docs/snippets/guides', '.ts', '.js'),
  ...filesIn('docs/snippets/recipes', '.ts', '.js', '.sh', '.ndjson', '.yaml').filter((file) => !AROUND.test(file)),
  ...filesIn('docs/snippets/migration', '.js', '.sh'),
  ...filesIn('docs/snippets/readme', '.ts', '.js'),
])('%s is shown somewhere', (file) => {
  expect(shown).toContain(file);
});
