#!/usr/bin/env bash
# A purge of the messages before sequence 1 deletes the whole stream on nats-server 2.10.
#
# nats-server 2.10.27 and 2.15.1. `seq` means "up to but not including", so 1 should delete nothing, as it does on 2.15. A reader that purges what it
# has read loses all unread messages if it has read none yet. With 0, both servers delete everything.
set -euo pipefail
dir=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts @nats-io/transport-node@3.4.0 @nats-io/jetstream@3.4.0
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
const connection = await connect({ servers: process.argv[2] });
const manager = await jetstreamManager(connection);
const client = manager.jetstream();
console.log('nats-server', connection.info.version, '@nats-io/jetstream 3.4.0');
const isOld = connection.info.version.startsWith('2.10.');
const purged = [];
for (const seq of [0, 1, 2]) {
  await manager.streams.add({ name: 'S', subjects: ['s.*'] });
  for (let n = 0; n < 5; n++) await client.publish('s.a');
  purged.push((await manager.streams.purge('S', { seq })).purged);
  console.log(`a purge before sequence ${seq} deletes ${purged.at(-1)} of 5 messages`);
  await manager.streams.delete('S');
}
assert.deepEqual(purged, [5, isOld ? 5 : 0, 1]);
await connection.close();
JS
mirror=$(apt-get update --print-uris | sed -n "s|^'\(.*/debian\)/dists/.*|\1|p" | sed -n 1p)
for suite in trixie sid; do
  mkdir -p "$dir/$suite/lists/partial" && cd "$dir/$suite"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" > sources.list
  apt=(apt-get -qq -o "Dir::Etc::sourcelist=$PWD/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$PWD/lists" -o "Dir::Cache=$PWD" -o APT::Sandbox::User=)
  "${apt[@]}" update && "${apt[@]}" download nats-server && dpkg -x nats-server_*.deb .
  echo 'listen: "127.0.0.1:-1", ports_file_dir: ".", jetstream { store_dir: store }' > server.conf
  usr/*bin/nats-server --config server.conf 2>log &
  until url=$(grep -so 'nats://[0-9.:]*' ./*.ports); do kill -0 $!; sleep 0.1; done
  node ../try.mjs "$url"
done
