#!/usr/bin/env bash
# In Node, `require` of brotli-wasm 3.0.1 works, but `import` gives a promise that rejects with "fetch failed". Its README says that one can import it directly into Node.
#
# The condition `import` of its exports leads to the build for the web, which fetches its WebAssembly from a `file:` URL.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund brotli-wasm@3.0.1
cat > try.mjs <<'JS'
import { createRequire } from 'node:module';
import imported from 'brotli-wasm';

const roundTrip = ({ compress, decompress }) => Buffer.from(decompress(compress(Buffer.from('works')))).toString();
const required = createRequire(import.meta.url)('brotli-wasm');
console.log(`require: ${roundTrip(required)}; import: ${await imported.then(roundTrip, (error) => error.message)}`);
JS
seen=$(node try.mjs)
echo "node $(node --version), brotli-wasm 3.0.1: $seen"
[ "$seen" = 'require: works; import: fetch failed' ]
