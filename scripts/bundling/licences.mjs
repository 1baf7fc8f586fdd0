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
  writeBundle: () => writeFileSync('dist/LICENSES.txt', byTerms([...bundled].sort().map(licence))),
});

function licence(folder) {
  const { name, version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each));
  if (!file) throw new Error(`${folder} has no licence file`);
  return `${name} ${version}\n\n${readFileSync(join(folder, file), 'utf8').trim()}\n`;
}

/** Gives terms that are the same word for word once, after the names and copyright lines of all who use them. */
function byTerms(texts) {
  const groups = new Map();
  for (const text of texts) {
    const at = text.search(/^Permission /m);
    const [holder, terms] = at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at).trim()];
    const words = terms.replace(/\s+/g, ' ') || text;
    groups.set(words, { terms, holders: [...(groups.get(words)?.holders ?? []), holder.trim()] });
  }
  return [...groups.values()].map(({ holders, terms }) => `${[...holders, terms].join('\n\n')}\n`).join('\n---\n\n');
}
