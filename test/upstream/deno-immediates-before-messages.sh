#!/usr/bin/env bash
# In Deno, a thread that makes room for messages with setImmediate() hears them only after about 26 turns. In Node and Bun it hears them after one or two.
#
# A loop that works for 5 ms at a time, to hear a cancellation in between, may hear it 130 ms late. With setTimeout(…, 0) one or two turns are enough in all of them.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund @oven/bun-linux-x64@1.5.0 @deno/linux-x64-glibc@2.9.6
cat > worker.mjs <<'JS'
import { parentPort, workerData } from 'node:worker_threads';
const { port, state, yieldsWith } = workerData;
const makeRoom = { setImmediate, setTimeout }[yieldsWith];
let heard;
port.on('message', () => {
  heard = true;
});
let most = 0;
for (let round = 0; round < 10; round++) {
  heard = false;
  parentPort.postMessage('send');
  // Goes on when the message was sent.
  Atomics.wait(state, 0, round);
  let turns = 0;
  while (!heard) {
    await new Promise((resolve) => makeRoom(resolve, 0));
    turns++;
  }
  most = Math.max(most, turns);
  await new Promise((resolve) => setTimeout(resolve, 5));
}
port.close();
parentPort.postMessage(most);
JS
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { MessageChannel, Worker } from 'node:worker_threads';
const turns = {};
for (const yieldsWith of ['setImmediate', 'setTimeout']) {
  const { port1, port2 } = new MessageChannel();
  const state = new Int32Array(new SharedArrayBuffer(4));
  const workerData = { port: port2, state, yieldsWith };
  const worker = new Worker(new URL('./worker.mjs', import.meta.url), { workerData, transferList: [port2] });
  const most = await new Promise((resolve) => {
    worker.on('message', (message) => {
      if (message !== 'send') return resolve(message);
      port1.postMessage('cancel');
      setTimeout(() => {
        Atomics.add(state, 0, 1);
        Atomics.notify(state, 0);
      }, 5);
    });
  });
  turns[yieldsWith] = most;
}
const { deno, bun, node } = process.versions;
const isDeno = deno !== undefined;
console.log(isDeno ? `deno ${deno}` : bun ? `bun ${bun}` : `node ${node}`, 'most turns until a message was heard:', turns);
assert.equal(turns.setImmediate > 10, isDeno);
assert.ok(turns.setTimeout <= 10);
process.exit();
JS
node try.mjs
node_modules/@oven/bun-linux-x64/bin/bun try.mjs
node_modules/@deno/linux-x64-glibc/deno run --allow-all try.mjs
