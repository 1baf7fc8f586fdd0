import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { deadLinksOf, problemWith } from '../docs/links.js';
import { filesIn, PAGES, prose, read, root } from '../docs/pages.js';

/** A page that ships cannot link to these folders, so it names their files by the path from the root. */
const NAMED_FILE = /(?<=`)(?:src|test|scripts|bench)\/[\w./-]+\.\w+(?=`)/g;

describe.each([...PAGES, 'CHANGELOG.md'])('%s', (page) => {
  it('has no broken links', () => {
    expect(deadLinksOf(page, root)).toEqual([]);
  });

  it('names only files that exist', () => {
    const named = prose(read(page)).match(NAMED_FILE) ?? [];
    expect(named.filter((file) => !existsSync(new URL(file, root)))).toEqual([]);
  });
});

/** A link in a doc comment, such as `[retries](../../docs/guides/error-handling.md#retries)`. */
const LINK_IN_COMMENT = /(?<=\]\()[^)\s]+\.md(?:#[^)\s]*)?/g;
/** A page that a plain comment or a message names by its path from the root. */
const PATH_OF_PAGE = /(?<![\w./-])(?:docs|src)\/[\w/-]+\.md(?:#[\w-]+)?/g;

it('the source cites only pages and headings that exist', () => {
  const cited = filesIn('src', '.ts').flatMap((file) => [
    ...(read(file).match(LINK_IN_COMMENT) ?? []).map((link) => ({ file, problem: problemWith(file, link, root) })),
    ...(read(file).match(PATH_OF_PAGE) ?? []).map((path) => ({ file, problem: problemWith('README.md', path, root) })),
  ]);
  expect(cited).not.toEqual([]);
  expect(cited.filter(({ problem }) => problem !== undefined)).toEqual([]);
});
