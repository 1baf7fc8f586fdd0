import { globSync, readFileSync } from 'node:fs';

const PACKAGE_FOLDER = /^.*[\\/]node_modules[\\/](?:@[^\\/]+[\\/])?[^\\/]+/;

function licenceIn(folder) {
  const [file] = globSync('{LICENSE,license}*', { cwd: folder });
  if (!file) throw new Error(`${folder} has no licence file, so it must not be bundled`);
  const { name, version } = JSON.parse(readFileSync(`${folder}/package.json`, 'utf8'));
  return `${name} ${version}\n\n${readFileSync(`${folder}/${file}`, 'utf8').trim()}\n`;
}

/** A plugin that writes the licences of the packages that a bundle contains into a file beside it. */
export const withLicences = () => ({
  name: 'licences',
  generateBundle(_options, bundle) {
    const modules = Object.values(bundle).flatMap(({ moduleIds = [] }) => moduleIds);
    const folders = new Set(modules.flatMap((id) => PACKAGE_FOLDER.exec(id)?.[0] ?? []));
    const source = ['This build contains the following packages.\n', ...[...folders].sort().map(licenceIn)].join('\n');
    this.emitFile({ type: 'asset', fileName: 'THIRD-PARTY-LICENSES.txt', source });
  },
});
