#!/usr/bin/env bash
# `add` of an atomic batch takes the option `expect` and ignores it, so a batch with a wrong expectation is committed.
#
# @nats-io/jetstream 3.4.0, nats-server 2.15.1. The option is in the type BatchMessageOptions, but the client does not send it. The server does check
# the same expectation if it is written as a header.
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
await manager.streams.add({ name: 'S', subjects: ['s.*'], allow_atomic: true });
const header = headers();
header.set('Nats-Expected-Last-Subject-Sequence', '99');
const seen = [];
for (const options of [{ expect: { lastSubjectSequence: 99 } }, { headers: header }]) {
  const batch = await client.startBatch('s.a', 'one');
  batch.add('s.b', 'two', { ...options });
  seen.push(await batch.commit('s.c', 'three').then(() => 'committed', () => 'refused'));
  console.log(`a wrong expectation in ${Object.keys(options)}: the batch is ${seen.at(-1)}`);
}
assert.deepEqual(seen, ['committed', 'refused']);
await connection.close();
JS
mirror=$(apt-get update --print-uris | sed -n "s|^'\(.*/debian\)/dists/.*|\1|p" | sed -n 1p)
for suite in sid; do
  mkdir -p "$dir/$suite/lists/partial" && cd "$dir/$suite"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" > sources.list
  apt=(apt-get -qq -o "Dir::Etc::sourcelist=$PWD/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$PWD/lists" -o "Dir::Cache=$PWD" -o APT::Sandbox::User=)
  "${apt[@]}" update && "${apt[@]}" download nats-server && dpkg -x nats-server_*.deb .
  echo 'listen: "127.0.0.1:-1", ports_file_dir: ".", jetstream { store_dir: store }' > server.conf
  usr/*bin/nats-server --config server.conf 2>log &
  until url=$(grep -so 'nats://[0-9.:]*' ./*.ports); do kill -0 $!; sleep 0.1; done
  node ../try.mjs "$url"
done
