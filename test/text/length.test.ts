// If a page is too long, split it or remove a topic, and do not compress the sentences. CONTRIBUTING.md says where a fact belongs.
import { expect, test } from 'vitest';
import { filesIn, read } from '../docs/pages.js';

/** Counts words as `wc -w` does, code and tables included. */
const wordsIn = (page: string): number => read(page).match(/\S+/g)?.length ?? 0;

/** Readers search these lists for one entry, so their length does no harm. */
const LISTS = ['docs/errors.md', 'docs/upgrading.md'];

test('the README has at most 1,450 words', () => {
  expect(wordsIn('README.md')).toBeLessThanOrEqual(1_450);
});

test.each(filesIn('docs', '.md').filter((page) => !LISTS.includes(page)))('%s has at most 2,700 words', (page) => {
  expect(wordsIn(page)).toBeLessThanOrEqual(2_700);
});
