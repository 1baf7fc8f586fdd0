#!/usr/bin/env bash
# With piscina's default `idleTimeout`, a loop that awaits something else between calls keeps starting threads.
#
# piscina 5.4.0. The default is 0, so a thread above `minThreads` (by default half the cores) ends as soon as it is
# idle, as the README warns. Calls that fit into `minThreads` are not affected. Each further call starts a thread.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts piscina@5.4.0
echo 'module.exports = (n) => n;' > worker.cjs
cat > try.cjs <<'JS'
const assert = require('node:assert/strict');
const { setTimeout: sleep } = require('node:timers/promises');
const Piscina = require('piscina');

async function threadsStarted(callsAtOnce, options) {
  const pool = new Piscina({ filename: `${__dirname}/worker.cjs`, maxThreads: 4, ...options });
  let started = 0;
  pool.on('workerCreate', () => started++);
  for (let calls = 0; calls < 20; calls += callsAtOnce) {
    await Promise.all(Array.from({ length: callsAtOnce }, (_, n) => pool.run(n)));
    await sleep(200);
  }
  await pool.destroy();
  console.log(`${JSON.stringify(options)}, ${callsAtOnce} at a time: ${started} threads for 20 calls`);
  return started;
}

(async () => {
  console.log('piscina', Piscina.version, 'node', process.version);
  assert.equal(await threadsStarted(1, { minThreads: 1 }), 1);
  assert.ok((await threadsStarted(1, { minThreads: 0 })) > 10);
  assert.ok((await threadsStarted(4, { minThreads: 1 })) > 10);
  assert.equal(await threadsStarted(4, { minThreads: 1, idleTimeout: 60_000 }), 4);
})();
JS
node try.cjs
