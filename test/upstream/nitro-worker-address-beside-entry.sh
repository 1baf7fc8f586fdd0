#!/usr/bin/env bash
# In a server that Nitro builds, `new URL('./echo.mjs', import.meta.url)` is no address beside the module, but one beside the server's entry file.
#
# nitropack 2.14.0, the server of Nuxt. It replaces `import.meta` in all modules with an object that the entry file fills, so two routes in different folders get the same address.
# A worker file that is copied to its place beside the route is therefore not found.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts nitropack@2.14.0
mkdir -p routes/deep
for route in routes/shallow.ts routes/deep/deeper.ts; do
  echo "export default defineEventHandler(() => new URL('./echo.mjs', import.meta.url).href);" > "$route"
done
echo "export default defineNitroConfig({ compatibilityDate: '2026-01-01' });" > nitro.config.ts
npx nitro build >build.log 2>&1 || { cat build.log; exit 1; }
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { pathToFileURL } from 'node:url';
import { readFileSync } from 'node:fs';

process.env.PORT = process.env.NITRO_PORT = '39877';
console.log('nitropack', JSON.parse(readFileSync('node_modules/nitropack/package.json')).version, 'node', process.version);
await import('./.output/server/index.mjs');
const answers = [];
for (const route of ['shallow', 'deep/deeper']) {
  for (;;) {
    const answer = await fetch(`http://127.0.0.1:39877/${route}`).catch(() => undefined);
    if (!answer) continue;
    answers.push((await answer.text()).replace(pathToFileURL('.').href, ''));
    break;
  }
}
console.log('worker address in two routes:', answers);
assert.deepEqual(answers, ['/.output/server/echo.mjs', '/.output/server/echo.mjs']);
process.exit();
JS
node try.mjs
