// Unpacks a packaged nats-server without installing it.
// apt runs with a separate configuration and downloads the package from the machine's own Debian mirror.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const KEYRING = '/usr/share/keyrings/debian-archive-keyring.gpg';

/** Returns the mirrors that apt uses on this machine. Those that look like Debian's main archive come first. */
export function debianMirrors() {
  let uris;
  try {
    uris = execFileSync('apt-get', ['update', '--print-uris'], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
  } catch {
    return [];
  }
  const bases = [...uris.matchAll(/^'(\S+?)\/dists\/([^/']+)\/InRelease'/gm)]
    .filter(([, base, suite]) => !`${base} ${suite}`.includes('security'))
    .map(([, base]) => base);
  const isMain = (base) => /\/debian$/.test(base);
  return [...new Set([...bases.filter(isMain), ...bases])];
}

/** Unpacks the package of a suite in the empty folder `work`. Returns the path of the binary. */
export function unpackFromDebian(mirror, suite, work) {
  for (const folder of ['lists/partial', 'archives/partial', 'download', 'unpacked'])
    mkdirSync(join(work, folder), { recursive: true });
  const signed = existsSync(KEYRING) ? `[signed-by=${KEYRING}] ` : '';
  writeFileSync(join(work, 'sources.list'), `deb ${signed}${mirror} ${suite} main\n`);
  writeFileSync(join(work, 'status'), '');
  // apt reads this after the machine's own configuration, so it keeps the proxies but replaces hooks and folders.
  writeFileSync(
    join(work, 'apt.conf'),
    `#clear APT::Update::Pre-Invoke;
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
Dir::Etc::sourcelist "${work}/sources.list";
Dir::Etc::sourceparts "-";
Dir::Etc::preferences "-";
Dir::Etc::preferencesparts "-";
Dir::State::status "${work}/status";
Dir::State::lists "${work}/lists";
Dir::Cache "${work}";
Dir::Cache::archives "${work}/archives";
APT::Sandbox::User "";
APT::Install-Recommends "false";
Acquire::Languages "none";
`,
  );
  const apt = (...args) =>
    run('apt-get', ['--quiet', '--config-file', join(work, 'apt.conf'), ...args], join(work, 'download'));
  apt('update');
  apt('download', 'nats-server');
  const [deb] = readdirSync(join(work, 'download'));
  if (deb === undefined) throw new Error('apt downloaded nothing');
  run('dpkg', ['-x', join(work, 'download', deb), join(work, 'unpacked')], work);
  const bin = ['usr/bin', 'usr/sbin'].map((at) => join(work, 'unpacked', at, 'nats-server')).find(existsSync);
  if (bin === undefined) throw new Error(`${deb} holds no nats-server`);
  return bin;
}

function run(command, args, cwd) {
  execFileSync(command, args, { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
}
