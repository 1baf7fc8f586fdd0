#!/usr/bin/env bash
# After a server has lost its data, or a stream was deleted, the ack of an old message deletes the new one that has its sequence number.
#
# nats-server 2.15.1, @nats-io/jetstream 3.4.0. The subject of an ack contains the time of its message, but the server goes by the names of the
# stream and the consumer, and by the sequence numbers, which start again at 1. The new message is gone although its own receiver returns it.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts @nats-io/transport-node@3.4.0 @nats-io/jetstream@3.4.0
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
async function startEmptyServer(port) {
  const child = spawn(process.argv[2], ['-js', '-sd', mkdtempSync('store-'), '-a', '127.0.0.1', '-p', port]);
  process.on('exit', () => child.kill());
  let log = '';
  await new Promise((ready) => child.stderr.on('data', (data) => (log += data).includes('Server is ready') && ready()));
  return { child, port: /client connections on \S+:(\d+)/.exec(log)[1] };
}
const { child, port } = await startEmptyServer('-1');
const connection = await connect({ port: Number(port), reconnectTimeWait: 100, maxReconnectAttempts: -1 });
const manager = await jetstreamManager(connection);
const client = manager.jetstream();
console.log('nats-server', connection.info.version, '@nats-io/jetstream 3.4.0');
async function createAndTake(text) {
  await manager.streams.add({ name: 'S', retention: 'workqueue' });
  await manager.consumers.add('S', { durable_name: 'C', ack_policy: 'explicit' });
  await client.publish('S', text);
  return (await client.consumers.get('S', 'C')).next();
}
async function loseData() {
  const events = connection.status();
  child.kill();
  await once(child, 'exit');
  await startEmptyServer(port);
  for await (const { type } of events) if (type === 'reconnect') break;
}
for (const [event, happen] of [['a deletion', () => manager.streams.delete('S')], ['a loss of data', loseData]]) {
  const old = await createAndTake('old');
  await happen();
  const fresh = await createAndTake('new');
  await old.ackAck();
  fresh.nak();
  const again = await (await client.consumers.get('S', 'C')).next({ expires: 1_000 });
  const { messages } = (await manager.streams.info('S')).state;
  console.log(`after ${event} and the old ack: ${messages} in the queue, redelivered: ${again !== null}`);
  assert.deepEqual([fresh.string(), messages, again], ['new', 0, null]);
  await manager.streams.delete('S');
}
process.exit();
JS
mirror=$(apt-get update --print-uris | sed -n "s|^'\(.*/debian\)/dists/.*|\1|p" | sed -n 1p)
mkdir -p sid/lists/partial && cd sid
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror sid main" > sources.list
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$PWD/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$PWD/lists" -o "Dir::Cache=$PWD" -o APT::Sandbox::User=)
"${apt[@]}" update && "${apt[@]}" download nats-server && dpkg -x nats-server_*.deb .
node ../try.mjs usr/*bin/nats-server
