#!/usr/bin/env bash
# A message without an id is dropped as a duplicate if it shares its headers with an earlier message that had one.
#
# @nats-io/jetstream 3.4.0, nats-server 2.10.27. `publish` writes its options into the caller's headers, where they stay. The second call resolves.
set -euo pipefail
dir=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts @nats-io/transport-node@3.4.0 @nats-io/jetstream@3.4.0
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect, headers } from '@nats-io/transport-node';
const connection = await connect({ servers: process.argv[2] });
const manager = await jetstreamManager(connection);
const client = manager.jetstream();
console.log('nats-server', connection.info.version, '@nats-io/jetstream 3.4.0');
await manager.streams.add({ name: 'S', subjects: ['s.*'] });
const stored = async () => (await manager.streams.info('S')).state.messages;
const shared = headers();
shared.set('Content-Type', 'text/plain');
await client.publish('s.a', 'one', { headers: shared, msgID: 'first' });
const { duplicate } = await client.publish('s.b', 'two', { headers: shared });
console.log(`the headers are now ${shared.keys()}; second message: duplicate ${duplicate}; ${await stored()} of 2 stored`);
assert.deepEqual([duplicate, await stored()], [true, 1]);
await connection.close();
JS
mirror=$(apt-get update --print-uris | sed -n "s|^'\(.*/debian\)/dists/.*|\1|p" | sed -n 1p)
for suite in trixie; do
  mkdir -p "$dir/$suite/lists/partial" && cd "$dir/$suite"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" > sources.list
  apt=(apt-get -qq -o "Dir::Etc::sourcelist=$PWD/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$PWD/lists" -o "Dir::Cache=$PWD" -o APT::Sandbox::User=)
  "${apt[@]}" update && "${apt[@]}" download nats-server && dpkg -x nats-server_*.deb .
  echo 'listen: "127.0.0.1:-1", ports_file_dir: ".", jetstream { store_dir: store }' > server.conf
  usr/*bin/nats-server --config server.conf 2>log &
  until url=$(grep -so 'nats://[0-9.:]*' ./*.ports); do kill -0 $!; sleep 0.1; done
  node ../try.mjs "$url"
done
