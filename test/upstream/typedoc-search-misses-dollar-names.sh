#!/usr/bin/env bash
# The search of a TypeDoc site finds nothing for `status$`, the usual name of an RxJS Observable, but finds it for `status`.
#
# TypeDoc 0.28.20 with Lunr 2.3.9. Punctuation at the ends of a word is trimmed in the index, but not in a query.
# The script loads the site's index, and puts wildcards around the query, as the site's search box does.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund typedoc@0.28.20 lunr@2.3.9 typescript@6.0.3
echo 'export interface Job { status$: unknown }' > index.ts
echo '{ "files": ["index.ts"] }' > tsconfig.json
npx typedoc --version
npx typedoc index.ts --out site --logLevel Error
cat > try.cjs <<'JS'
const assert = require('node:assert/strict');
const { inflateSync } = require('node:zlib');
const lunr = require('lunr');
globalThis.window = {};
require('./site/assets/search.js');
const { index, rows } = JSON.parse(inflateSync(Buffer.from(window.searchData, 'base64')));
const search = (query) => lunr.Index.load(index).search(`*${query}*`).map(({ ref }) => rows[ref].name);
const seen = { status: search('status'), status$: search('status$') };
console.log(seen);
assert.deepEqual(seen, { status: ['status$'], status$: [] });
JS
node try.cjs
