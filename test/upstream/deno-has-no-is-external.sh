#!/usr/bin/env bash
# Deno's node:util has no types.isExternal, so a serializer that asks whether a value is the pointer of a native add-on throws a TypeError for every object. It is the only check of Node's util.types that Deno lacks. Bun has them all.
#
# Call it with ?. and treat its absence as "unknown".
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund deno@2.9.6 bun@1.4.5
node -p 'JSON.stringify(Object.keys(util.types))' > names.json
cat > try.mjs <<'JS'
import { readFileSync } from 'node:fs';
import { types } from 'node:util';
const missing = JSON.parse(readFileSync('names.json', 'utf8')).filter((name) => typeof types[name] !== 'function');
console.log(`missing: ${missing.join(', ') || 'none'}`);
JS
bun=$(node_modules/.bin/bun try.mjs)
deno=$(node_modules/.bin/deno run --allow-all try.mjs)
printf 'bun 1.4.5: %s\ndeno 2.9.6: %s\n' "$bun" "$deno"
[ "$bun" = 'missing: none' ]
[ "$deno" = 'missing: isExternal' ]
