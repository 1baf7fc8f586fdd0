#!/usr/bin/env bash
# If a reload of the server raises `max_payload`, only new connections may send larger messages. On an open one, the
# client goes on refusing them, because it is not told of the new limit.
#
# @nats-io/transport-node 3.4.0, nats-server 2.10.27.
set -euo pipefail
dir=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts @nats-io/transport-node@3.4.0
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { connect } from '@nats-io/transport-node';
const [servers, pid] = process.argv.slice(2);
const early = await connect({ servers });
writeFileSync('server.conf', readFileSync('server.conf', 'utf8').replace('1024', '4096'));
process.kill(Number(pid), 'SIGHUP');
while (!readFileSync('log', 'utf8').includes('Reloaded server configuration')) await setTimeout(50);
const late = await connect({ servers });
async function send(name, connection) {
  await connection.flush();
  let outcome = 'sent';
  try {
    connection.publish('rows', new Uint8Array(2000));
  } catch (error) {
    outcome = error.message;
  }
  const { version, max_payload } = connection.info;
  console.log(`nats-server ${version}, client 3.4.0, connected ${name} the reload: limit ${max_payload}; 2,000 bytes: ${outcome}`);
  await connection.drain();
  return outcome;
}
assert.match(await send('before', early), /max_payload/);
assert.equal(await send('after', late), 'sent');
JS
mirror=$(apt-get update --print-uris | sed -n "s|^'\(.*/debian\)/dists/.*|\1|p" | sed -n 1p)
for suite in trixie; do
  mkdir -p "$dir/$suite/lists/partial" && cd "$dir/$suite"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" > sources.list
  apt=(apt-get -qq -o "Dir::Etc::sourcelist=$PWD/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$PWD/lists" -o "Dir::Cache=$PWD" -o APT::Sandbox::User=)
  "${apt[@]}" update && "${apt[@]}" download nats-server && dpkg -x nats-server_*.deb .
  echo 'listen: "127.0.0.1:-1", ports_file_dir: ".", max_payload: 1024' > server.conf
  usr/*bin/nats-server --config server.conf 2>log &
  until url=$(grep -so 'nats://[0-9.:]*' ./*.ports); do kill -0 $!; sleep 0.1; done
  node ../try.mjs "$url" $!
done
