import { readFileSync } from 'node:fs';

const RELEASES = 'https://github.com/nats-io/nats-server/releases';

/**
 * Returns instructions for installing a nats-server into the folder `cache`. `system` is the text of /etc/os-release.
 */
export function howToGetServer(cache: string, system: string = osRelease()): string {
  const release = `download the newest archive for this system from ${RELEASES}, and put the executable in ${cache}`;
  // The packages of most distributions are too old, so no package manager is advised.
  if (!/^ID=debian$/m.test(system)) return release;
  const folder = `'${cache.replaceAll("'", `'\\''`)}'`;
  return `${release}.
Or take it from the package of Debian 13. This needs no root, and installs nothing:

(
  set -e; mkdir -p ${folder}; cd "$(mktemp -d)"; mkdir -p lists/partial
  echo 'deb http://deb.debian.org/debian trixie main' > sources.list
  get() {
    apt-get -o Dir::Cache="$PWD" -o Dir::State::Lists="$PWD/lists" \\
      -o Dir::Etc::SourceList="$PWD/sources.list" -o Dir::Etc::SourceParts=/dev/null "$@"
  }
  get update; get download nats-server
  dpkg -x nats-server_*.deb . && cp usr/*bin/nats-server ${folder}
)
`;
}

function osRelease(): string {
  try {
    return readFileSync('/etc/os-release', 'utf8');
  } catch {
    return '';
  }
}
