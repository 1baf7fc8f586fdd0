// The test of the site expects no broken links, so it would also pass with a checker that finds nothing.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { brokenLinks } from '../site/broken-links.js';
import { temporaryFolder } from '../support/programs.js';

/** Writes the files of a site, and returns its broken links. */
function check(files: Record<string, string>): string[] {
  const folder = join(temporaryFolder(), 'site');
  for (const [path, html] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), html);
  }
  return brokenLinks(folder);
}

const link = (...hrefs: string[]): string => hrefs.map((href) => `<a href="${href}">x</a>`).join('');

test('accepts links to anchors, folders and other sites, and reads no page that nothing links to', () => {
  const broken = check({
    'index.html': link('a%20b.html#top', 'deep/', 'https://elsewhere.example/'),
    'a b.html': `<h1 id="top">A</h1>${link('deep/index.html#here', '#top')}`,
    'deep/index.html': `<a name="here"></a>${link('../index.html?page=2')}`,
    'unlinked.html': link('gone.html'),
  });
  expect(broken).toEqual([]);
});

test('lists the links to missing files and anchors, and those that leave the folder', () => {
  const broken = check({
    'index.html': link('gone.html', 'deep#nowhere', '../outside.html', 'no-index'),
    'deep/index.html': '<img src="picture.png">',
    'no-index/a.html': '',
    '../outside.html': '',
  });
  expect(broken).toEqual([
    'index.html: gone.html: no such file',
    'index.html: deep#nowhere: no such anchor',
    'index.html: ../outside.html: no such file',
    'index.html: no-index: no such file',
    `${join('deep', 'index.html')}: picture.png: no such file`,
  ]);
});
