#!/usr/bin/env bash
# In Node 26.15, if threads.js 1.7.0 is required and then removed from require.cache, a later import has no spawn or Worker.
#
# There is no error. It does not happen if dist/master/index.js was first required by its absolute path.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund threads@1.7.0
cat > try.cjs <<'JS'
const assert = require('node:assert/strict');
const [how, expected] = process.argv.slice(2);
if (how === 'absolute') require(`${__dirname}/node_modules/threads/dist/master/index.js`);
require('threads');
for (const file of Object.keys(require.cache)) delete require.cache[file];
import('threads').then(({ spawn }) => {
  console.log(`Node ${process.version}, first required by ${how} path: typeof spawn is ${typeof spawn}`);
  assert.equal(typeof spawn, expected);
});
JS
node try.cjs relative undefined
node try.cjs absolute function
