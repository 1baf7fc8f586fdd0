// Node for Windows, for the smoke test under Wine. It comes from conda-forge, unless NODE_WINDOWS_BIN has its path.
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const CACHE = fileURLToPath(new URL('../../.cache/node', import.meta.url));

function nodeBuild(name, variable, version, platform, executable) {
  const prefix = join(CACHE, `${version}-${platform}`);
  const given = process.env[variable];
  return { name, variable, version, platform, prefix, path: given ? resolve(given) : join(prefix, executable) };
}

export const WINDOWS_NODE = nodeBuild('Node for Windows', 'NODE_WINDOWS_BIN', '26.10.0', 'win-64', 'node.exe');

/** Installs a build unless it is there. Returns a description of the problem, if there is one. */
export function installNode({ name, variable, version, platform, prefix, path }) {
  if (existsSync(path)) return undefined;
  if (process.env[variable]) return `${variable} must be the path of ${name}, but ${path} does not exist.`;
  const source = ['--override-channels', '--channel', 'conda-forge', '--platform', platform, `nodejs==${version}`];
  const { error, status, stderr } = spawnSync('micromamba', [
    'create',
    '--yes',
    '--quiet',
    '--prefix',
    prefix,
    ...source,
  ]);
  if (status === 0) return undefined;
  rmSync(prefix, { recursive: true, force: true });
  const reason = error?.code === 'ENOENT' ? 'micromamba is not on the PATH' : `micromamba failed: ${error ?? stderr}`;
  return `${name} is needed, but ${variable} is not set to its path, and ${reason}.`;
}
