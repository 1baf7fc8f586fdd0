#!/usr/bin/env bash
# The storage that a stream has reserved with max_bytes can be used up by another stream.
#
# nats-server 2.10.27 and 2.15.1. The reservation only counts against other reservations. A stream without max_bytes may fill the server, and then the
# stream with the reservation refuses its first message.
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
const MB = 2 ** 20;
await manager.streams.add({ name: 'S', subjects: ['s.*'], max_bytes: 6 * MB });
const outcome = (request) => request.then(() => 'accepted', ({ message }) => message);
const second = await outcome(manager.streams.add({ name: 'second', max_bytes: 6 * MB }));
console.log(`6 of 10 MB are reserved. Another reservation of 6 MB: ${second}`);
assert.match(second, /insufficient storage/);
await manager.streams.add({ name: 'other', subjects: ['other'] });
for (let n = 0; n < 20; n++) await outcome(client.publish('other', new Uint8Array(MB / 2)));
const { bytes } = (await manager.streams.info('other')).state;
const first = await outcome(client.publish('s.a', new Uint8Array(MB / 2)));
console.log(`a stream without max_bytes has taken ${(bytes / MB).toFixed(1)} MB. The first message of the reserved stream: ${first}`);
assert.equal(first, 'insufficient resources');
await connection.close();
JS
mirror=$(apt-get update --print-uris | sed -n "s|^'\(.*/debian\)/dists/.*|\1|p" | sed -n 1p)
for suite in trixie sid; do
  mkdir -p "$dir/$suite/lists/partial" && cd "$dir/$suite"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" > sources.list
  apt=(apt-get -qq -o "Dir::Etc::sourcelist=$PWD/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$PWD/lists" -o "Dir::Cache=$PWD" -o APT::Sandbox::User=)
  "${apt[@]}" update && "${apt[@]}" download nats-server && dpkg -x nats-server_*.deb .
  echo 'listen: "127.0.0.1:-1", ports_file_dir: ".", jetstream { store_dir: store, max_file_store: 10MB }' > server.conf
  usr/*bin/nats-server --config server.conf 2>log &
  until url=$(grep -so 'nats://[0-9.:]*' ./*.ports); do kill -0 $!; sleep 0.1; done
  node ../try.mjs "$url"
done
