#!/usr/bin/env bash
# Deno refuses to clone a Headers, URL, Request or Response, but only by itself. Inside of an object or an array it arrives as an empty object, without an error. This is so for structuredClone and for messages. Node and Bun refuse it in both places.
#
# To find such a value, clone each part by itself.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund deno@2.9.6 bun@1.4.5
cat > try.mjs <<'JS'
const clone = (value) => {
  try {
    return JSON.stringify(structuredClone(value));
  } catch (error) {
    return error.name;
  }
};
const headers = new Headers({ a: '1' });
console.log(`by itself: ${clone(headers)}, inside: ${clone({ headers })}`);
JS
bun=$(node_modules/.bin/bun try.mjs)
deno=$(node_modules/.bin/deno run --allow-all try.mjs)
printf 'bun 1.4.5: %s\ndeno 2.9.6: %s\n' "$bun" "$deno"
[ "$bun" = 'by itself: DataCloneError, inside: DataCloneError' ]
[ "$deno" = 'by itself: DataCloneError, inside: {"headers":{}}' ]
