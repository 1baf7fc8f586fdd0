#!/usr/bin/env bash
# `fetch` limits either messages or bytes, although the server accepts both. A limit in bytes also stops at 100 messages.
#
# @nats-io/jetstream 3.5.0, nats-server 2.10.27. A pull request that is published directly honours both limits.
set -euo pipefail
dir=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts @nats-io/transport-node@3.5.0 @nats-io/jetstream@3.5.0
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
const connection = await connect({ servers: process.argv[2] });
const manager = await jetstreamManager(connection);
const client = manager.jetstream();
console.log('nats-server', connection.info.version, '@nats-io/jetstream 3.5.0');
await manager.streams.add({ name: 'S', subjects: ['s.*'] });
await manager.consumers.add('S', { durable_name: 'C', ack_policy: 'explicit' });
for (let n = 0; n < 300; n++) await client.publish('s.a', 'x'.repeat(1000));
const consumer = await client.consumers.get('S', 'C');
await assert.rejects(consumer.fetch({ max_messages: 5, max_bytes: 1e6 }), /mutually exclusive/);
let fetched = 0;
try {
  for await (const _ of await consumer.fetch({ max_bytes: 1e6, expires: 1000 })) fetched++;
} catch (error) {
  console.log(`the fetch ended with: ${error.message}`);
}
async function pull(limits) {
  const reply = `inbox.${limits.max_bytes}`;
  const replies = connection.subscribe(reply);
  connection.publish('$JS.API.CONSUMER.MSG.NEXT.S.C', JSON.stringify(limits), { reply });
  let count = 0;
  for await (const message of replies) {
    if (!message.reply) return count;
    count++;
  }
}
const direct = [await pull({ batch: 5, max_bytes: 1e6 }), await pull({ batch: 5, max_bytes: 2500 })];
console.log(`a fetch of 1 MB got ${fetched} of 300 messages of 1 kB; direct requests for 5 got ${direct.join(' and ')}`);
assert.deepEqual([fetched, direct], [100, [5, 2]]);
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
