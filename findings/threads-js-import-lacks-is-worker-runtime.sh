#!/usr/bin/env bash
# threads.js 1.7.0 has `isWorkerRuntime` only for `require`. Its files for `import` leave it out, although its types declare it.
#
# So a worker that guards `expose` with it works as CommonJS, and cannot import it by name as an ES module.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund threads@1.7.0
grep -q isWorkerRuntime node_modules/threads/dist/worker/index.d.ts
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
for (const name of ['threads', 'threads/worker']) {
  const kinds = [createRequire(import.meta.url)(name), await import(name)].map((each) => typeof each.isWorkerRuntime);
  console.log(`${name} 1.7.0: require gives ${kinds[0]}, import gives ${kinds[1]}`);
  assert.deepEqual(kinds, ['function', 'undefined']);
}
JS
node try.mjs
