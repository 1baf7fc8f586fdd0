import { globSync, readFileSync, writeFileSync } from 'node:fs';

const PACKAGE_FOLDER = /^.*[\\/]node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/;

function licenceIn(folder) {
  const [file] = globSync('{LICENSE,license}*', { cwd: folder });
  if (!file) throw new Error(`${folder} has no licence file, so it must not be bundled`);
  const { name, version } = JSON.parse(readFileSync(`${folder}/package.json`, 'utf8'));
  return `${name} ${version}\n\n${readFileSync(`${folder}/${file}`, 'utf8').trim()}\n`;
}

/**
 * Writes into each output folder the licences of the packages that its files contain. This is not a plugin, because
 * several bundles share a folder.
 *
 * @param bundles - for each bundle, its folder `dir` and the `output` of Rolldown
 */
export function writeLicences(bundles) {
  for (const [dir, inDir] of Map.groupBy(bundles, (bundle) => bundle.dir)) {
    const modules = inDir.flatMap(({ output }) => output).flatMap(({ moduleIds = [] }) => moduleIds);
    const folders = new Set(modules.flatMap((id) => PACKAGE_FOLDER.exec(id)?.[0] ?? []));
    if (folders.size === 0) continue;
    const text = ['This build contains the following packages.\n', ...[...folders].sort().map(licenceIn)].join('\n');
    writeFileSync(`${dir}/THIRD-PARTY-LICENSES.txt`, text);
  }
}
