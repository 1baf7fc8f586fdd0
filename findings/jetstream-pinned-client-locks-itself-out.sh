#!/usr/bin/env bash
# The only client of a consumer with the policy pinned_client gets one message from `next`, and none from the next call.
#
# @nats-io/jetstream 3.4.0, nats-server 2.15.1. The client keeps the id of its pin for one call only. The server takes the second call for another client,
# which must stand by while the pin lasts.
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
await manager.streams.add({ name: 'S', subjects: ['s.*'] });
await manager.consumers.add('S', { durable_name: 'c', ack_policy: 'explicit', priority_groups: ['g'], priority_policy: 'pinned_client' });
for (let n = 0; n < 5; n++) await client.publish('s.a');
const consumer = await client.consumers.get('S', 'c');
async function next() {
  const message = await consumer.next({ group: 'g', expires: 2000 });
  await message?.ackAck();
  return message?.seq ?? 'nothing';
}
const seen = [await next(), await next()];
await manager.consumers.unpin('S', 'c', 'g');
seen.push(await next());
console.log(`5 messages wait. First call: ${seen[0]}; second call: ${seen[1]}; after unpin: ${seen[2]}`);
assert.deepEqual(seen, [1, 'nothing', 2]);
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
