#!/usr/bin/env bash
# A stream that is created while another client deletes its namesake can begin with the messages of that one.
#
# nats-server 2.10.27 without a cluster, @nats-io/jetstream 3.4.0. Both requests succeed. It is a race, so this tries until it is seen.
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
const connections = await Promise.all([0, 1].map(() => connect({ servers: process.argv[2] })));
const [one, other] = await Promise.all(connections.map((connection) => jetstreamManager(connection)));
console.log('nats-server', connections[0].info.version, '@nats-io/jetstream 3.4.0');
await one.streams.add({ name: 'bystander' });
let seen;
for (let round = 1; round <= 5000 && !seen; round++) {
  const name = `S${round}`;
  const old = await one.streams.add({ name });
  await one.jetstream().publish(name, 'old');
  const [, made] = await Promise.all([one.streams.delete(name), other.streams.add({ name }).catch(() => old)]);
  if (made.created !== old.created && made.state.last_seq > 0) seen = { round, created: made.created, message: made.state.last_ts };
  await one.streams.delete(name).catch(() => undefined);
}
console.log('a new stream with a message:', seen);
assert.ok(seen);
await Promise.all(connections.map((connection) => connection.close()));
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
