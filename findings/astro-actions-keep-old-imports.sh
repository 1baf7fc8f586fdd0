#!/usr/bin/env bash
# In Astro's development server, an action keeps the old version of a module that it imports from outside `src/actions`, while a route gets the new one.
#
# astro 7.5.1, on Node 24.16.0. The actions are loaded again only when a file in `src/actions` changes.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund astro@7.5.1 @astrojs/node@11.1.13 node@24.16.0
mkdir -p src/actions src/pages
echo "export const version = 'old';" > src/version.js
echo "import { version } from '../version.js'; export const GET = () => new Response(version);" > src/pages/version.js
cat > src/actions/index.js <<'JS'
import { defineAction } from 'astro:actions';
import { version } from '../version.js';
export const server = { version: defineAction({ handler: () => version }) };
JS
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import node from '@astrojs/node';
import { dev } from 'astro';

console.log('astro', JSON.parse(readFileSync('node_modules/astro/package.json')).version, 'node', process.version);
const server = await dev({ root: '.', logLevel: 'error', output: 'server', adapter: node({ mode: 'standalone' }), server: { host: '127.0.0.1' } });
const origin = `http://127.0.0.1:${server.address.port}`;
const ask = async () => ({
  route: await (await fetch(`${origin}/version`)).text(),
  action: (await (await fetch(`${origin}/_actions/version`, { method: 'POST', headers: { origin, 'content-type': 'application/json' }, body: '{}' })).json())[0],
});
/** Asks for up to ten seconds, until both have the new version. */
async function settle() {
  for (let turn = 0; ; turn++) {
    await setTimeout(500);
    const answers = await ask();
    if (turn === 20 || (answers.route === 'new' && answers.action === 'new')) return answers;
  }
}

const seen = { atFirst: await ask() };
writeFileSync('src/version.js', "export const version = 'new';\n");
seen.importEdited = await settle();
appendFileSync('src/actions/index.js', '// edited\n');
seen.actionsEdited = await settle();
await server.stop();
console.log(seen);
assert.deepEqual(seen, {
  atFirst: { route: 'old', action: 'old' },
  importEdited: { route: 'new', action: 'old' },
  actionsEdited: { route: 'new', action: 'new' },
});
JS
ASTRO_TELEMETRY_DISABLED=1 node_modules/.bin/node try.mjs
