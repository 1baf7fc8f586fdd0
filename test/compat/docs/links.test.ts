import { existsSync } from 'node:fs';
import { dirname, posix } from 'node:path';
import { describe, expect, it } from 'vitest';
import { filesIn, linksOf, PAGES, prose, read, root } from './pages.js';

/** Returns the anchors of a page as GitHub generates them: one per heading, plus explicit ones. */
function anchorsOf(text: string): Set<string> {
  const anchors = new Set([...text.matchAll(/<a (?:id|name)="([^"]+)"/g)].map(([, id]) => id as string));
  const seen = new Map<string, number>();
  for (const [, heading] of prose(text).matchAll(/^#{1,6} +(.+?)\s*#*$/gm)) {
    const slug = (heading as string)
      .replace(/\[([^\]]*)\]\([^)]*\)/g, '$1')
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\p{M}_\- ]/gu, '')
      .replaceAll(' ', '-');
    const before = seen.get(slug) ?? 0;
    seen.set(slug, before + 1);
    anchors.add(before === 0 ? slug : `${slug}-${before}`);
  }
  return anchors;
}

/** Returns the problem with a link, or undefined if the link is valid. */
function problemWith(page: string, link: string): string | undefined {
  if (/^[a-z][a-z0-9+.-]*:/i.test(link)) return undefined;
  const [path = '', anchor] = link.split('#');
  const file = path === '' ? page : posix.join(dirname(page), decodeURI(path));
  if (file.startsWith('..')) return `${link}: leads out of the repository`;
  if (!existsSync(new URL(file, root))) return `${link}: no such file`;
  if (anchor === undefined) return undefined;
  if (!file.endsWith('.md')) return `${link}: only pages have anchors that last`;
  return anchorsOf(read(file)).has(anchor) ? undefined : `${link}: no such heading`;
}

describe.each([...PAGES, 'CHANGELOG.md'])('%s', (page) => {
  it('has no broken links', () => {
    const complaints = linksOf(read(page)).map((link) => problemWith(page, link));
    expect(complaints.filter((one) => one !== undefined)).toEqual([]);
  });
});

/** A link in a doc comment, such as `[retries](../../docs/guides/error-handling.md#retries)`. */
const LINK_IN_COMMENT = /(?<=\]\()[^)\s]+\.md(?:#[^)\s]*)?/g;
/** A page that a plain comment or a message names by its path from the root. */
const PATH_OF_PAGE = /(?<![\w./-])(?:docs|src)\/[\w/-]+\.md(?:#[\w-]+)?/g;

it('the source cites only pages and headings that exist', () => {
  const cited = filesIn('src', '.ts').flatMap((file) => [
    ...(read(file).match(LINK_IN_COMMENT) ?? []).map((link) => ({ file, problem: problemWith(file, link) })),
    ...(read(file).match(PATH_OF_PAGE) ?? []).map((path) => ({ file, problem: problemWith('README.md', path) })),
  ]);
  expect(cited).not.toEqual([]);
  expect(cited.filter(({ problem }) => problem !== undefined)).toEqual([]);
});
