#!/usr/bin/env bash
# piscina's `maxQueue` does not limit calls that have a `signal`.
#
# piscina 5.4.0. A waiting call with a signal goes into a second queue, and the limit counts only the first. A server
# that passes each request's signal therefore queues without limit. `maxQueue: 0` is checked separately, and holds.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts piscina@5.4.0
echo 'module.exports = (n) => n;' > worker.cjs
cat > try.cjs <<'JS'
const assert = require('node:assert/strict');
const Piscina = require('piscina');

async function accepted(maxQueue, withSignal) {
  const pool = new Piscina({ filename: `${__dirname}/worker.cjs`, minThreads: 1, maxThreads: 1, maxQueue });
  await pool.run(0);
  const call = (_, n) => pool.run(n, withSignal ? { signal: new AbortController().signal } : {});
  const calls = await Promise.allSettled(Array.from({ length: 20 }, call));
  await pool.destroy();
  const count = calls.filter(({ status }) => status === 'fulfilled').length;
  console.log(`maxQueue ${maxQueue}, ${withSignal ? 'with' : 'without'} a signal: ${count} of 20 calls accepted`);
  return count;
}

(async () => {
  console.log('piscina', Piscina.version, 'node', process.version);
  assert.equal(await accepted(2, false), 3);
  assert.equal(await accepted(2, true), 20);
  assert.equal(await accepted(0, true), 1);
})();
JS
node try.cjs
