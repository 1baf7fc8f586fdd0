#!/usr/bin/env bash
# A cluster confirms a message as a duplicate although it has not stored the first one with that id.
#
# nats-server 2.10.27, three replicas of which two are down, @nats-io/jetstream 3.4.0. The first publish times out. The
# second resolves with { seq: 0, duplicate: true }, and the stream is empty. nats-server 2.15.1 answers with the error 10158.
set -euo pipefail
dir=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts @nats-io/transport-node@3.4.0 @nats-io/jetstream@3.4.0
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
const probes = Array.from({ length: 6 }, () => createServer().listen(0, '127.0.0.1'));
await Promise.all(probes.map((probe) => once(probe, 'listening')));
const ports = probes.map((probe) => probe.address().port);
await Promise.all(probes.map((probe) => once(probe.close(), 'close')));
const routes = ports.slice(3).map((port) => `nats://127.0.0.1:${port}`);
const servers = [];
process.on('exit', () => servers.forEach((server) => server.kill('SIGKILL')));
for (const at of [0, 1, 2]) {
  const own = ['-js', '-sd', `store-${at}`, '-n', `${at}`, '-a', '127.0.0.1', '-p', `${ports[at]}`];
  const cluster = ['--cluster_name', 'three', '--cluster', routes[at], '--routes', routes.join()];
  servers.push(spawn(process.argv[2], [...own, ...cluster], { stdio: 'ignore' }));
  await pause(500);
}
const first = await connect({ port: ports[0], waitOnFirstConnect: true });
const manager = await jetstreamManager(first, { checkAPI: false });
let info;
for (let tries = 0; tries < 30 && !info; tries++)
  info = await manager.streams.add({ name: 'S', num_replicas: 3 }).catch(() => pause(500));
await first.close();
const leader = Number(info.cluster.leader);
const connection = await connect({ port: ports[leader] });
const client = jetstream(connection, { timeout: 1000 });
await Promise.all(servers.toSpliced(leader, 1).map((server) => server.kill('SIGKILL') && once(server, 'exit')));
const publish = () => client.publish('S', 'text', { msgID: 'one' }).catch(String);
const answers = [await publish(), await publish()];
const { messages } = (await (await client.jetstreamManager(false)).streams.info('S')).state;
console.log('nats-server', connection.info.version, '@nats-io/jetstream 3.4.0', { answers, messages });
assert.deepEqual([answers[1], messages], [{ stream: 'S', seq: 0, duplicate: true }, 0]);
process.exit(0);
JS
mirror=$(apt-get update --print-uris | sed -n "s|^'\(.*/debian\)/dists/.*|\1|p" | sed -n 1p)
mkdir -p lists/partial
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" > sources.list
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$PWD/sources.list" -o Dir::Etc::sourceparts=- -o "Dir::State::lists=$PWD/lists" -o "Dir::Cache=$PWD" -o APT::Sandbox::User=)
"${apt[@]}" update && "${apt[@]}" download nats-server && dpkg -x nats-server_*.deb .
node try.mjs "$PWD"/usr/*bin/nats-server
