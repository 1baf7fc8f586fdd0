#!/usr/bin/env bash
# If an index has words with digits, Lunr can lose one of them and invent others. A search that meets those throws.
#
# Lunr 2.3.9. It merges the nodes of its word graph by a key that joins characters and node numbers without a separator.
# Here "0" to node 3 and "1" to node 3 have the same key as "0" to node 313. The long word only uses up node numbers.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund lunr@2.3.9
cat > try.cjs <<'JS'
const assert = require('node:assert/strict');
const lunr = require('lunr');
const builder = new lunr.Builder();
builder.field('text');
builder.add({ id: 1, text: `a0 a1 ${'b'.repeat(307)} c0x` });
const index = builder.build();
const words = index.tokenSet.toArray().filter((word) => word.startsWith('c'));
console.log(words);
assert.deepEqual(words.sort(), ['c0', 'c1']);
assert.throws(() => index.search('c*'), TypeError);
JS
node try.cjs
