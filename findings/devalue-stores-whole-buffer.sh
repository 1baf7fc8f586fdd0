#!/usr/bin/env bash
# devalue 6.0.4 writes only the own bytes of a Buffer, but all of the buffer of any other typed array. A Buffer that comes
# from a worker is a Uint8Array over a copy of Node's pool of 8 kB.
#
# So the text of two bytes has 11 kB, and holds other data of the worker.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund devalue@6.0.4 node@20.20.2
cat > main.mjs <<'JS'
import { stringify } from 'devalue';
Buffer.from('other data');
const text = stringify(structuredClone(Buffer.from('hi')));
const hasOther = text.match(/[\w+/]{40,}=*/g).some((part) => Buffer.from(part, 'base64').includes('other data'));
console.log(`${Math.round(text.length / 1000)} kB, ${hasOther ? 'with' : 'without'} other data`);
JS
found=$(node_modules/.bin/node main.mjs)
echo "devalue 6.0.4 in node 20.20.2 writes a cloned Buffer of two bytes as $found"
[ "$found" = '11 kB, with other data' ]
