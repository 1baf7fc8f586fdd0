#!/usr/bin/env bash
# A text that begins with U+FEFF, as a CSV file of a spreadsheet does, comes back without it, but only if it is long.
# Long texts are read with a TextDecoder, which drops that mark.
#
# msgpackr 2.1.4 keeps it if its optional native add-on is there. So the same bytes give two different texts.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund msgpackr@2.1.4 @msgpack/msgpack@3.1.3 node@20.20.2
cat > main.mjs <<'JS'
const { encode, decode } = await import(process.argv[2]);
const texts = Array.from({ length: 1000 }, (_, length) => `\ufeff${'a'.repeat(length)}`);
const first = texts.find((text) => decode(encode(text)) === text.slice(1));
console.log(first ? `from ${Buffer.byteLength(first)} bytes` : 'never');
JS
native=$(node_modules/.bin/node main.mjs msgpackr)
plain=$(MSGPACKR_NATIVE_ACCELERATION_DISABLED=true node_modules/.bin/node main.mjs msgpackr)
other=$(node_modules/.bin/node main.mjs @msgpack/msgpack)
echo "in node 20.20.2 the mark is lost by msgpackr 2.1.4: $native; without its add-on: $plain; by @msgpack/msgpack 3.1.3: $other"
[ "$native, $plain, $other" = 'never, from 65 bytes, from 201 bytes' ]
