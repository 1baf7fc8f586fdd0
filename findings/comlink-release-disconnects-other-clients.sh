#!/usr/bin/env bash
# On a BroadcastChannel, one client that releases its Comlink proxy disconnects all the others.
#
# Comlink 4.4.2. `expose` assumes one client for each endpoint, and removes its listener at the first release. The calls
# of the other clients then never settle, and nothing reports an error.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts comlink@4.4.2
cat > try.cjs <<'JS'
const assert = require('node:assert/strict');
const { setTimeout: sleep } = require('node:timers/promises');
const { expose, releaseProxy, wrap } = require('comlink');
(async () => {
  console.log('comlink', require('comlink/package.json').version, 'node', process.version);
  const channels = Array.from({ length: 3 }, () => new BroadcastChannel('api'));
  expose({ ping: () => 'answered' }, channels[0]);
  const [first, second] = channels.slice(1).map((channel) => wrap(channel));
  const before = await second.ping();
  first[releaseProxy]();
  await sleep(200);
  const after = await Promise.race([second.ping(), sleep(1000, 'not answered')]);
  console.log(`the second client is ${before} before the first one's release, and ${after} after it`);
  assert.deepEqual([before, after], ['answered', 'not answered']);
  for (const channel of channels) channel.close();
})();
JS
node try.cjs
