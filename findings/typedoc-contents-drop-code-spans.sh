#!/usr/bin/env bash
# In the list "On This Page" of a TypeDoc document, a heading loses its code spans: "`from` and `mergeMap`" is listed as "and".
#
# TypeDoc 0.28.20. The heading in the page is complete, but its anchor is `#and`, so a link written for GitHub misses it.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund typedoc@0.28.20 typescript@6.0.3
echo 'export const size = 1;' > index.ts
echo '{ "files": ["index.ts"] }' > tsconfig.json
printf '%s\n' '## `from` and `mergeMap`' 'Text.' '## pullFrom and mapAsync' 'Text.' > guide.md
npx typedoc --version
npx typedoc index.ts --projectDocuments guide.md --out site --logLevel Error
cat > try.cjs <<'JS'
const assert = require('node:assert/strict');
const page = require('node:fs').readFileSync('site/documents/guide.html', 'utf8');
const contents = page.slice(page.indexOf('On This Page'));
const links = [...contents.matchAll(/<a href="(#[^"]+)">(.*?)<\/a>/g)];
const seen = Object.fromEntries(links.map(([, anchor, html]) => [anchor, html.replace(/<.*?>/g, '').trim()]));
console.log(seen);
assert.match(page, /<code>from<\/code> and <code>mergeMap<\/code>/);
assert.deepEqual(seen, { '#and': 'and', '#pullfrom-and-mapasync': 'pullFrom and mapAsync' });
JS
node try.cjs
