#!/usr/bin/env bash
# Over the transport 3.5, JetStream's client 3.4 recognises neither a server without JetStream nor a timeout. It throws a
# plain `RequestError` for the first, and ignores the option `retries` for the second. npm installs the pair without an error.
#
# @nats-io/jetstream 3.4.0, @nats-io/transport-node 3.4.0 and 3.5.0, nats-server 2.10.27. Each package pins its own
# @nats-io/nats-core, and JetStream's client tests errors with `instanceof`.
set -euo pipefail
dir=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
const [servers, version] = process.argv.slice(2);
const connection = await connect({ servers });
const manager = await jetstreamManager(connection, { checkAPI: false });
const { name } = await manager.getAccountInfo().catch((error) => error);
// A subscriber that does not answer lets each attempt time out.
const silent = connection.subscribe('silent', { callback() {} });
await assert.rejects(jetstream(connection).publish('silent', 'hello', { timeout: 200, retries: 3 }), { name: 'TimeoutError' });
await connection.flush();
const attempts = silent.getReceived();
await connection.close();
console.log(`JetStream client 3.4.0, transport ${version}: ${name} without JetStream; attempts with retries 3: ${attempts}`);
assert.deepEqual([name, attempts], version === '3.4.0' ? ['JetStreamNotEnabled', 3] : ['RequestError', 1]);
JS
mirror=$(apt-get update --print-uris | sed -n "s|^'\(.*/debian\)/dists/.*|\1|p" | sed -n 1p)
mkdir -p lists/partial
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" > sources.list
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$PWD/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$PWD/lists" -o "Dir::Cache=$PWD" -o APT::Sandbox::User=)
"${apt[@]}" update && "${apt[@]}" download nats-server && dpkg -x nats-server_*.deb .
echo 'listen: "127.0.0.1:-1", ports_file_dir: "."' > server.conf
usr/*bin/nats-server --config server.conf 2>log &
until url=$(grep -so 'nats://[0-9.:]*' ./*.ports); do kill -0 $!; sleep 0.1; done
for version in 3.4.0 3.5.0; do
  mkdir "$dir/$version" && cd "$dir/$version" && cp ../try.mjs .
  npm init -y >/dev/null
  npm install --silent --no-audit --no-fund --ignore-scripts "@nats-io/transport-node@$version" @nats-io/jetstream@3.4.0
  node try.mjs "$url" "$version"
done
