// Follows the links of pages, in the repository or in an installed package.
import { existsSync } from 'node:fs';
import { dirname, posix } from 'node:path';
import { linksOf, prose, read } from './pages.js';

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

/** Returns the problem with a link of a page under `root`, or undefined if the link is valid. */
export function problemWith(page: string, link: string, root: URL): string | undefined {
  if (/^[a-z][a-z0-9+.-]*:/i.test(link)) return undefined;
  const [path = '', anchor] = link.split('#');
  const file = path === '' ? page : posix.join(dirname(page), decodeURI(path));
  if (file.startsWith('..')) return `${link}: leads out of the root`;
  if (!existsSync(new URL(file, root))) return `${link}: no such file`;
  if (anchor === undefined) return undefined;
  if (!file.endsWith('.md')) return `${link}: only pages have anchors that last`;
  return anchorsOf(read(file, root)).has(anchor) ? undefined : `${link}: no such heading`;
}

export const deadLinksOf = (page: string, root: URL): string[] =>
  linksOf(read(page, root)).flatMap((link) => problemWith(page, link, root) ?? []);
