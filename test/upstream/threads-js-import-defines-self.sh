#!/usr/bin/env bash
# In Node, an import of threads.js 1.7.0 defines the global `self` on the main thread.
#
# So code that takes `typeof self !== 'undefined'` for the sign of a browser or a worker is misled from then on.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund threads@1.7.0
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
const before = typeof self;
await import('threads');
console.log(`threads 1.7.0: typeof self is ${before} before the import, and ${typeof self} after it`);
assert.deepEqual([before, typeof self], ['undefined', 'object']);
JS
node try.mjs
