#!/usr/bin/env bash
# A Buffer of three bytes takes 64 kB in a message of Node 26.15. In Bun it takes three bytes.
#
# Small Buffers share the memory of a pool, and a clone of a view contains all of the memory behind it. The receiver
# keeps all of it as long as it keeps the three bytes: 10,000 such results are 655 MB. Buffer.from(), Buffer.concat() and readFileSync() return such Buffers.
# `new Uint8Array(buffer)` has memory of its own, and so have the results of Buffer.alloc() and of a hash.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund @oven/bun-linux-x64@1.5.0
cat > try.mjs <<'JS'
import { MessageChannel, receiveMessageOnPort } from 'node:worker_threads';
const { port1, port2 } = new MessageChannel();
const received = (value) => {
  port1.postMessage(value);
  return receiveMessageOnPort(port2).message.buffer.byteLength;
};
const buffer = Buffer.from('abc');
console.log(`Buffer ${received(buffer)}, Uint8Array ${received(new Uint8Array(buffer))}`);
JS
check() {
  local seen
  seen=$("$2" try.mjs)
  echo "$1: bytes received with a $seen"
  [ "$seen" = "$3" ]
}
check node node 'Buffer 65600, Uint8Array 3'
check 'bun 1.5.0' node_modules/@oven/bun-linux-x64/bin/bun 'Buffer 3, Uint8Array 3'
