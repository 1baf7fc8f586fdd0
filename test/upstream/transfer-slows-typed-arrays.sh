#!/usr/bin/env bash
# A worker that transfers one ArrayBuffer loses the compiled code of its loops over other typed arrays, and their new code is slower. Receiving a buffer does no harm.
#
# V8 leaves out the check for detached buffers until a thread has detached its first one. The script asks V8 whether a loop is still optimised, which is what it
# checks, and prints how long the loop takes once it is compiled again: longer, by a factor that varies between runs.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat > try.mjs <<'JS'
import { once } from 'node:events';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';
function sum(bytes) {
  let total = 0;
  for (let at = 0; at < bytes.length; at++) total = (total + bytes[at]) | 0;
  return total;
}
const pixels = new Uint8Array(65_536);
function fastest() {
  let best = Infinity;
  for (let round = 0; round < 3_000; round++) {
    const from = performance.now();
    sum(pixels);
    best = Math.min(best, performance.now() - from);
  }
  return best;
}
if (isMainThread) {
  const worker = new Worker(new URL(import.meta.url));
  await once(worker, 'message');
  const { buffer } = new Uint8Array(800);
  worker.postMessage(buffer, [buffer]);
} else {
  const before = fastest();
  const optimised = %GetOptimizationStatus(sum);
  const code = () => (%GetOptimizationStatus(sum) === optimised ? 'kept' : 'lost');
  parentPort.postMessage('ready');
  const [buffer] = await once(parentPort, 'message');
  const received = code();
  parentPort.postMessage(buffer, [buffer]);
  console.log(`code ${received} on receiving, ${code()} on sending; then ${(fastest() / before).toFixed(2)} × the time`);
}
JS
seen=$(node --allow-natives-syntax try.mjs)
echo "node $(node --version): $seen"
[ "${seen%;*}" = 'code kept on receiving, lost on sending' ]
