#!/usr/bin/env bash
# Bun clones an Error without its `cause`. Node and Deno keep it. This is so for structuredClone and for messages.
#
# Name, message and stack arrive everywhere. Where the cause matters, send it as a value of its own.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund @oven/bun-linux-x64@1.5.0 @deno/linux-x64-glibc@2.9.6
cat > try.mjs <<'JS'
import { MessageChannel, receiveMessageOnPort } from 'node:worker_threads';
const { port1, port2 } = new MessageChannel();
const error = new TypeError('no user', { cause: new RangeError('id -1') });
port1.postMessage(error);
const show = ({ name, message, cause }) => `${name}: ${message}, cause ${cause}`;
console.log(`structuredClone: ${show(structuredClone(error))}; postMessage: ${show(receiveMessageOnPort(port2).message)}`);
JS
node=$(node try.mjs)
bun=$(node_modules/@oven/bun-linux-x64/bin/bun try.mjs)
deno=$(node_modules/@deno/linux-x64-glibc/deno run --allow-all try.mjs)
printf 'node:       %s\nbun 1.5.0:    %s\ndeno 2.9.6:   %s\n' "$node" "$bun" "$deno"
[ "$node" = 'structuredClone: TypeError: no user, cause RangeError: id -1; postMessage: TypeError: no user, cause RangeError: id -1' ]
[ "$bun" = 'structuredClone: TypeError: no user, cause undefined; postMessage: TypeError: no user, cause undefined' ]
[ "$deno" = "$node" ]
