#!/usr/bin/env bash
# On nats-server 2.10, the commit of an atomic batch rejects, but all of its messages are stored.
#
# @nats-io/jetstream 3.4.0, nats-server 2.10.27 and 2.15.1. The client checks the server's version for priority groups, but not for batches, and 2.10 accepts
# allow_atomic without knowing it. 2.15 gives the same error for a batch that it has refused as a whole, so the error does not tell whether to try again.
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
await manager.streams.add({ name: 'S', subjects: ['s.*'], allow_atomic: true, max_msgs: 3, discard: 'new' });
const stored = async () => (await manager.streams.info('S')).state.messages;
const seen = [];
for (const what of ['fits', 'does not fit']) {
  const before = await stored();
  const batch = await client.startBatch('s.a', 'one');
  const commit = await batch.commit('s.a', 'two').then(() => 'resolves', ({ message }) => `rejects: ${message}`);
  seen.push([commit, (await stored()) - before]);
  console.log(`a batch of 2 that ${what}: ${seen.at(-1)[1]} stored, commit ${commit}`);
}
const rejects = "rejects: batch didn't contain number of published messages";
assert.deepEqual(seen, isOld ? [[rejects, 2], [rejects, 1]] : [['resolves', 2], [rejects, 0]]);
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
