#!/usr/bin/env bash
# `for await` over `Parse()` of unzip-stream 0.3.4 rejects a valid archive with ERR_STREAM_PREMATURE_CLOSE if the loop waits between entries. Its README does not say so.
#
# The parser emits `close` itself when its input ends, while entries are still buffered. A loop that does not wait succeeds, and so does one that reads through a PassThrough.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund unzip-stream@0.3.4 yazl@3.3.1
cat > try.mjs <<'JS'
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import unzip from 'unzip-stream';
import yazl from 'yazl';

const zip = new yazl.ZipFile();
for (let n = 0; n < 5; n++) zip.addBuffer(Buffer.from('text'), `${n}.txt`, { compress: false });
zip.end();
const bytes = await buffer(zip.outputStream);
const parse = () => unzip.Parse().end(bytes);
async function read(entries, waits) {
  let count = 0;
  try {
    for await (const entry of entries) {
      entry.resume();
      count++;
      if (waits) await setTimeout(50);
    }
    return count;
  } catch (error) {
    return error.code;
  }
}
const fast = await read(parse(), false);
const slow = await read(parse(), true);
const piped = await read(parse().pipe(new PassThrough({ objectMode: true })), true);
console.log(`fast ${fast}, slow ${slow}, piped ${piped}`);
JS
seen=$(node try.mjs)
echo "node $(node --version), unzip-stream 0.3.4: $seen"
[ "$seen" = 'fast 5, slow ERR_STREAM_PREMATURE_CLOSE, piped 5' ]
