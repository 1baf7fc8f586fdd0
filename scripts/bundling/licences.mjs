import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The folders of the packages that are in any bundle so far. */
const bundled = new Set();

/** A plugin that keeps the licences of all bundled packages in dist/LICENSES.txt. */
export const licences = () => ({
  name: 'licences',
  generateBundle(_, bundle) {
    for (const [id, { renderedLength }] of Object.values(bundle).flatMap(({ modules = {} }) =>
      Object.entries(modules),
    )) {
      const folder = /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(id.replaceAll('\\', '/'))?.[0];
      if (folder && renderedLength > 0) bundled.add(folder);
    }
  },
  writeBundle: () => writeFileSync('dist/LICENSES.txt', [...bundled].sort().map(licence).join('\n\n')),
});

function licence(folder) {
  const { name, version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each));
  if (!file) throw new Error(`${folder} has no licence file`);
  return `${name} ${version}\n\n${readFileSync(join(folder, file), 'utf8').trim()}\n`;
}
