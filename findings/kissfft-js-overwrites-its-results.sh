#!/usr/bin/env bash
# `forward` of kissfft-js 0.1.8 returns a new Float32Array for each call, but the next call overwrites its numbers. Its README does not say so.
#
# Each result is a view of the same place in the module's memory. So comparing identities does not show the reuse, and a clone of 72 bytes takes 16 MB.
# The module is asm.js, not WebAssembly.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund kissfft-js@0.1.8
cat > try.cjs <<'JS'
const fft = new (require('kissfft-js').FFTR)(16);
const first = fft.forward(new Float32Array(16).fill(1));
const before = first[0];
const second = fft.forward(new Float32Array(16).fill(2));
console.log(`first result ${before}, later ${first[0]}; same object ${first === second}; ${first.byteLength} bytes, cloned ${structuredClone(first).buffer.byteLength}`);
JS
seen=$(node try.cjs)
echo "node $(node --version), kissfft-js 0.1.8: $seen"
[ "$seen" = 'first result 16, later 32; same object false; 72 bytes, cloned 16777216' ]
grep -q 'use asm' node_modules/kissfft-js/src/KissFFT.js
