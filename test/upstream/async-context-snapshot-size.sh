#!/usr/bin/env bash
# AsyncLocalStorage.snapshot() takes six times the memory of an AsyncResource that keeps the same context, in Node 26.15.
#
# The function that it returns gets properties of its own. That matters where a library keeps a context for every
# stream, request or task. `new AsyncResource(name).runInAsyncScope(work)` does the same.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
const COUNT = 20_000;
const storage = new AsyncLocalStorage();
function bytes(keep) {
  globalThis.gc();
  const before = process.memoryUsage().heapUsed;
  const all = Array.from({ length: COUNT }, keep);
  globalThis.gc();
  return { each: (process.memoryUsage().heapUsed - before) / COUNT, last: all.at(-1) };
}
const snapshot = storage.run('here', () => bytes(() => AsyncLocalStorage.snapshot()));
const resource = storage.run('here', () => bytes(() => new AsyncResource('context')));
assert.equal(snapshot.last(() => storage.getStore()), 'here');
assert.equal(resource.last.runInAsyncScope(() => storage.getStore()), 'here');
const ratio = snapshot.each / resource.each;
console.log(`${process.version}: snapshot ${snapshot.each.toFixed(0)} bytes, AsyncResource ${resource.each.toFixed(0)} bytes`);
assert.ok(ratio > 4);
JS
node --expose-gc try.mjs
