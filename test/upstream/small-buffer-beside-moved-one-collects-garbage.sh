#!/usr/bin/env bash
# Node 26.15: while a buffer of 64 MB is moved to a worker and back, a typed array of 100 bytes in the same message makes V8 collect
# all garbage again and again. A text in its place does not.
#
# The script counts the full collections of the main thread in 100 round trips of each kind.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat > try.mjs <<'JS'
import { once } from 'node:events';
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';
if (isMainThread) {
  let full = 0;
  new PerformanceObserver((list) => {
    full += list.getEntries().filter(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR).length;
  }).observe({ entryTypes: ['gc'] });
  const worker = new Worker(new URL(import.meta.url));
  let large = new ArrayBuffer(64 * 2 ** 20);
  for (let trip = 0; trip < 100; trip++) {
    worker.postMessage([large, process.argv[2] === 'bytes' ? new Uint8Array(100) : 'x'.repeat(100)], [large]);
    [[large]] = await once(worker, 'message');
  }
  await worker.terminate();
  console.log(full);
} else parentPort.on('message', (message) => parentPort.postMessage(message, [message[0]]));
JS
text=$(node try.mjs text)
bytes=$(node try.mjs bytes)
echo "full collections: $text with a text, $bytes with a typed array"
[ "$text" -le 5 ] && [ "$bytes" -ge 20 ]
