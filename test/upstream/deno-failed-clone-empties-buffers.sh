#!/usr/bin/env bash
# In Deno, a structuredClone() or postMessage() that throws has still taken the buffers of its transfer list: they are empty, and their content is gone. In Node and Bun they stay as they were.
#
# So in Deno nothing can be sent again, or sent without the part that could not be cloned. Find out beforehand whether the value can be cloned.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund @oven/bun-linux-x64@1.5.0 @deno/linux-x64-glibc@2.9.6
cat > try.mjs <<'JS'
import { MessageChannel } from 'node:worker_threads';
const { port1 } = new MessageChannel();
const bytesLeft = (send) => {
  const { buffer } = new Uint8Array(8);
  try {
    send({ buffer, callback: () => {} }, [buffer]);
  } catch (error) {
    return `${error.name}, ${buffer.byteLength} of 8 bytes left`;
  }
};
console.log(`structuredClone: ${bytesLeft((value, transfer) => structuredClone(value, { transfer }))}; postMessage: ${bytesLeft((value, transfer) => port1.postMessage(value, transfer))}`);
JS
node=$(node try.mjs)
bun=$(node_modules/@oven/bun-linux-x64/bin/bun try.mjs)
deno=$(node_modules/@deno/linux-x64-glibc/deno run --allow-all try.mjs)
printf 'node:       %s\nbun 1.5.0:    %s\ndeno 2.9.6:   %s\n' "$node" "$bun" "$deno"
[ "$node" = 'structuredClone: DataCloneError, 8 of 8 bytes left; postMessage: DataCloneError, 8 of 8 bytes left' ]
[ "$bun" = "$node" ]
[ "$deno" = 'structuredClone: DataCloneError, 0 of 8 bytes left; postMessage: DataCloneError, 0 of 8 bytes left' ]
