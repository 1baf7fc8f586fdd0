// Downloads the oldest and the newest nats-server that are tested into .cache/nats-server: `npm run nats:server`.
// It installs nothing. To get a later version, delete that folder.
import { chmodSync, copyFileSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { debianMirrors, unpackFromDebian } from './debian-nats-server.mjs';
import { CACHED, CACHED_NEWEST, isOlder, LEAST_VERSION, versionOf } from './nats-server.mjs';

const OTHERWISE = `Without Debian's packages, take the servers from https://github.com/nats-io/nats-server/releases:
  version ${LEAST_VERSION} as ${CACHED}
  the newest as ${CACHED_NEWEST}`;

get('oldest', CACHED, ['trixie']);
// The package of sid changes at any time. While it is missing or does not run here, that of testing stands in.
get('newest', CACHED_NEWEST, ['sid', 'testing']);
if (process.exitCode) console.error(OTHERWISE);

/** Tries Debian's suites in turn, until one has a server that runs on this machine. */
function get(which, target, suites) {
  const present = versionOf(target);
  if (present) return console.log(`${which}: nats-server ${present}`);
  const sources = suites.flatMap((suite) => debianMirrors().map((mirror) => ({ mirror, suite })));
  if (sources.length === 0) console.error(`${which}: this machine has no apt with a Debian mirror`);
  for (const { mirror, suite } of sources) {
    const work = mkdtempSync(join(tmpdir(), 'rearguard-download-'));
    try {
      const version = keep(unpackFromDebian(mirror, suite, work), target);
      return console.log(`${which}: nats-server ${version} from ${suite} is in ${target}`);
    } catch (error) {
      console.error(`${which}: no nats-server from ${mirror} ${suite}: ${reasonOf(error)}`);
    } finally {
      rmSync(work, { recursive: true, force: true });
    }
  }
  process.exitCode = 1;
}

/** Checks a binary and copies it to `target`. Returns its version. */
function keep(bin, target) {
  mkdirSync(dirname(target), { recursive: true });
  // Rename a finished copy, because another process may be downloading the server at the same time.
  const copy = `${target}.${process.pid}`;
  try {
    copyFileSync(bin, copy);
    chmodSync(copy, 0o755);
    const version = versionOf(copy);
    if (version === undefined) throw new Error('it does not start on this machine');
    if (isOlder(version, LEAST_VERSION)) throw new Error(`${version} is older than ${LEAST_VERSION}`);
    renameSync(copy, target);
    return version;
  } finally {
    rmSync(copy, { force: true });
  }
}

function reasonOf(error) {
  const said = `${error.stderr ?? ''}`.trim();
  return said === ''
    ? error.message
    : said
        .split('\n')
        .filter((line) => line.startsWith('E:'))
        .join(' ') || said;
}
