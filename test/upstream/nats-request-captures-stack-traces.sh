#!/usr/bin/env bash
# Each request that succeeds makes two errors with stack traces, unless `noAsyncTraces` is set. A publish makes none.
#
# @nats-io/transport-node 3.5.0, nats-server 2.10.27.
set -euo pipefail
dir=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts @nats-io/transport-node@3.5.0
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { connect, RequestError, TimeoutError } from '@nats-io/transport-node';
let made = [];
class Counted extends Error {
  constructor(...given) {
    super(...given);
    made.push(`${new.target.name}(${this.message})`);
  }
}
for (const each of [RequestError, TimeoutError]) Object.setPrototypeOf(each, Counted);
for (const [noAsyncTraces, expected] of [[false, 2], [true, 0]]) {
  const connection = await connect({ servers: process.argv[2], noAsyncTraces });
  connection.subscribe('echo', { callback: (_, message) => message.respond(message.data) });
  made = [];
  connection.publish('echo', 'hello');
  assert.equal(made.length, 0);
  const answer = (await connection.request('echo', 'hello')).string();
  console.log(`nats-server ${connection.info.version}, client 3.5.0, noAsyncTraces ${noAsyncTraces}: "${answer}"; ${made.join(', ')}`);
  assert.equal(made.length, expected);
  await connection.close();
}
JS
mirror=$(apt-get update --print-uris | sed -n "s|^'\(.*/debian\)/dists/.*|\1|p" | sed -n 1p)
for suite in trixie; do
  mkdir -p "$dir/$suite/lists/partial" && cd "$dir/$suite"
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" > sources.list
  apt=(apt-get -qq -o "Dir::Etc::sourcelist=$PWD/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$PWD/lists" -o "Dir::Cache=$PWD" -o APT::Sandbox::User=)
  "${apt[@]}" update && "${apt[@]}" download nats-server && dpkg -x nats-server_*.deb .
  echo 'listen: "127.0.0.1:-1", ports_file_dir: "."' > server.conf
  usr/*bin/nats-server --config server.conf 2>log &
  until url=$(grep -so 'nats://[0-9.:]*' ./*.ports); do kill -0 $!; sleep 0.1; done
  node ../try.mjs "$url"
done
