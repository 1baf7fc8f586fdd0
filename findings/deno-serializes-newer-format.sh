#!/usr/bin/env bash
# In Deno 2.9.6, a Serializer of node:v8 writes format 15 if its header comes first, but 16 if any byte comes before it. Node 20 cannot read 16.
#
# So a protocol that keeps room for a length in front of its messages works from Node to Deno, but not back.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund deno@2.9.6 node@20.20.2
cat > write.mjs <<'JS'
import { Serializer } from 'node:v8';
for (const room of [0, 4]) {
  const serializer = new Serializer();
  if (room > 0) serializer.writeRawBytes(new Uint8Array(room));
  serializer.writeHeader();
  serializer.writeValue({ task: 1 });
  console.log(serializer.releaseBuffer().subarray(room).toString('hex'));
}
JS
cat > read.mjs <<'JS'
import { readFileSync } from 'node:fs';
import { deserialize } from 'node:v8';
const read = (bytes) => {
  try {
    return JSON.stringify(deserialize(bytes));
  } catch (error) {
    return error.message;
  }
};
const messages = readFileSync(0, 'utf8').trim().split('\n').map((hex) => Buffer.from(hex, 'hex'));
console.log(messages.map((bytes) => `format ${bytes[1]}: ${read(bytes)}`).join('; '));
JS
node=$(node_modules/.bin/node write.mjs | node_modules/.bin/node read.mjs)
deno=$(node_modules/.bin/deno run write.mjs | node_modules/.bin/node read.mjs)
printf 'read in Node; written without and with bytes in front, in\n  node 20.20.2: %s\n  deno 2.9.6: %s\n' "$node" "$deno"
[ "$node" = 'format 15: {"task":1}; format 15: {"task":1}' ]
[[ "$deno" == 'format 15: {"task":1}; format 16: '*'unsupported version'* ]]
