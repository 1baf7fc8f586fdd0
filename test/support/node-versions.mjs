// The other versions of Node that `npm run test:release` needs. Each comes from conda-forge, unless an environment
// variable has the path of its executable.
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

export const LINUX_NODES = ['20.20.2', '22.22.3', '24.16.0', '26.10.0'].map((version) => {
  const [major] = version.split('.');
  return nodeBuild(`Node ${major}`, `NODE_${major}_BIN`, version, 'linux-64', 'bin/node');
});

export const WINDOWS_NODE = nodeBuild('Node for Windows', 'NODE_WINDOWS_BIN', '20.20.0', 'win-64', 'node.exe');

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

// `node test/support/node-versions.mjs 24` installs that version, and prints its path.
if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const build = LINUX_NODES.find(({ name }) => name === `Node ${process.argv[2]}`);
  const problem = build ? installNode(build) : `Choose one of ${LINUX_NODES.map(({ name }) => name).join(', ')}.`;
  if (problem) console.error(problem);
  else console.log(build.path);
  process.exitCode = problem ? 1 : 0;
}
