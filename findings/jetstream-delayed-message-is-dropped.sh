#!/usr/bin/env bash
# A delayed message is acknowledged and never delivered if the stream has interest retention, or a max_age below the delay.
#
# nats-server 2.15.1. The schedule is itself a message of the stream, and the stream's rules delete it before it is due. A consumer of the target subject
# does not count as interest.
set -euo pipefail
dir=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts @nats-io/transport-node@3.4.0 @nats-io/jetstream@3.4.0
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect, nanos } from '@nats-io/transport-node';
const connection = await connect({ servers: process.argv[2] });
const manager = await jetstreamManager(connection);
const client = manager.jetstream();
console.log('nats-server', connection.info.version, '@nats-io/jetstream 3.4.0');
const seen = [];
for (const config of [{}, { retention: 'interest' }, { max_age: nanos(500) }]) {
  await manager.streams.add({ name: 'S', subjects: ['s.*'], allow_msg_schedules: true, ...config });
  await manager.consumers.add('S', { durable_name: 'c', ack_policy: 'explicit', filter_subject: 's.due' });
  const schedule = { specification: new Date(Date.now() + 1500), target: 's.due' };
  const { seq } = await client.publish('s.later', 'text', { schedule });
  const consumer = await client.consumers.get('S', 'c');
  seen.push((await consumer.next({ expires: 4000 })) ? 'delivered' : 'not delivered');
  console.log(`${JSON.stringify(config)}: acknowledged as ${seq}, ${seen.at(-1)}`);
  await manager.streams.delete('S');
}
assert.deepEqual(seen, ['delivered', 'not delivered', 'not delivered']);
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
