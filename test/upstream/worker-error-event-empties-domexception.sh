#!/usr/bin/env bash
# An uncaught DOMException of a worker, such as the TimeoutError of AbortSignal.timeout(), has no name and no message when it reaches the 'error' event in Node 26.15: `Error` and an empty text.
#
# The first line of its `stack` still has both. As a message, the same error arrives complete, so a worker can catch it and send it.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund @oven/bun-linux-x64@1.5.0
cat > worker.mjs <<'JS'
import { parentPort } from 'node:worker_threads';
const signal = AbortSignal.timeout(10);
setTimeout(() => {
  parentPort.postMessage(signal.reason);
  signal.throwIfAborted();
}, 100);
JS
cat > try.mjs <<'JS'
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
const worker = new Worker(new URL('./worker.mjs', import.meta.url));
const [[message], [error]] = await Promise.all([once(worker, 'message'), new Promise((resolve) => worker.once('error', (...all) => resolve(all)))]);
const show = ({ name, message }) => JSON.stringify({ name, message });
console.log(`message ${show(message)}, 'error' event ${show(error)}`);
JS
check() {
  local seen
  seen=$("$2" try.mjs)
  echo "$1: $seen"
  [ "$seen" = "$3" ]
}
full='{"name":"TimeoutError","message":"The operation was aborted due to timeout"}'
check node node "message $full, 'error' event {\"name\":\"Error\",\"message\":\"\"}"
full='{"name":"TimeoutError","message":"The operation timed out."}'
check 'bun 1.5.0' node_modules/@oven/bun-linux-x64/bin/bun "message $full, 'error' event $full"
