#!/usr/bin/env bash
# After a reset of its consumer, the ack of a message that was delivered before gets no answer, and the message comes again as a first delivery.
#
# nats-server 2.15.1, @nats-io/jetstream 3.4.0. `ackAck` rejects with a timeout, as if the server were away. Once the message was delivered anew, to anyone,
# the same old ack succeeds and takes it out of the work queue.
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
await manager.streams.add({ name: 'S', retention: 'workqueue' });
await manager.consumers.add('S', { durable_name: 'C', ack_policy: 'explicit' });
await client.publish('S', 'task');
const consumer = await client.consumers.get('S', 'C');
const stored = async () => (await manager.streams.info('S')).state.messages;
const old = await consumer.next();
await manager.consumers.reset('S', 'C');
const first = await old.ackAck({ timeout: 2_000 }).catch(({ name }) => name);
const kept = await stored();
console.log(`the ack after the reset: ${first}, ${kept} in the queue`);
const { deliveryCount, redelivered } = (await consumer.next()).info;
console.log(`the next delivery has deliveryCount ${deliveryCount} and redelivered ${redelivered}`);
// A message sends only one ack, so this repeats it by hand.
await connection.request(old.msg.reply, '+ACK');
const left = await stored();
console.log(`the same old ack again: confirmed, ${left} in the queue`);
assert.deepEqual([first, kept, deliveryCount, redelivered, left], ['TimeoutError', 1, 1, false, 0]);
await connection.close();
JS
mirror=$(apt-get update --print-uris | sed -n "s|^'\(.*/debian\)/dists/.*|\1|p" | sed -n 1p)
mkdir -p sid/lists/partial && cd sid
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror sid main" > sources.list
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$PWD/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$PWD/lists" -o "Dir::Cache=$PWD" -o APT::Sandbox::User=)
"${apt[@]}" update && "${apt[@]}" download nats-server && dpkg -x nats-server_*.deb .
echo 'listen: "127.0.0.1:-1", ports_file_dir: ".", jetstream { store_dir: store }' > server.conf
usr/*bin/nats-server --config server.conf 2>log &
until url=$(grep -so 'nats://[0-9.:]*' ./*.ports); do kill -0 $!; sleep 0.1; done
node ../try.mjs "$url"
