#!/usr/bin/env bash
# What `getPixels` of mupdf 1.28.1 has returned becomes empty when another, large pixmap is made, although its own pixmap is alive and unchanged.
#
# The result is a view of the module's memory, and memory that grows detaches its views. Nothing throws: a loop over the pixels just has no rounds.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund mupdf@1.28.1
cat > try.mjs <<'JS'
import { ColorSpace, Pixmap } from 'mupdf';

const square = (side) => new Pixmap(ColorSpace.DeviceRGB, [0, 0, side, side], true);
const small = square(10);
const pixels = small.getPixels();
const before = pixels.length;
square(4_000);
console.log(`${before} bytes, later ${pixels.length}; asked again ${small.getPixels().length}`);
JS
seen=$(node try.mjs)
echo "node $(node --version), mupdf 1.28.1: $seen"
[ "$seen" = '400 bytes, later 0; asked again 400' ]
