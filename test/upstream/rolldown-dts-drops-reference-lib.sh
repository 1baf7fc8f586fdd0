#!/usr/bin/env bash
# rolldown-plugin-dts 0.23.2: `/// <reference lib="…" preserve="true" />` of a source is missing in the bundled declarations.
# TypeScript 6.0 keeps it. So the bundle names `Symbol.asyncDispose` without the library that declares it.
#
# Seen: "tsc: kept, rolldown-plugin-dts: dropped".
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund rolldown@1.5.1 rolldown-plugin-dts@0.23.2 typescript@6.0.3
cat > pool.ts <<'TS'
/// <reference lib="esnext.disposable" preserve="true" />
export interface Pool {
  [Symbol.asyncDispose](): Promise<void>;
}
TS
echo '{ "compilerOptions": { "declaration": true, "isolatedDeclarations": true, "outDir": "tsc" }, "files": ["pool.ts"] }' > tsconfig.json
cat > build.mjs <<'JS'
import { build } from 'rolldown';
import { dts } from 'rolldown-plugin-dts';
await build({ input: 'pool.ts', plugins: [dts({ emitDtsOnly: true })], output: { dir: 'bundle' } });
JS
npx tsc
node build.mjs
grep -q asyncDispose bundle/pool.d.ts
state() { grep -q 'reference lib' "$1/pool.d.ts" && echo kept || echo dropped; }
seen="tsc: $(state tsc), rolldown-plugin-dts: $(state bundle)"
echo "TypeScript 6.0.3, rolldown-plugin-dts 0.23.2: $seen"
[ "$seen" = 'tsc: kept, rolldown-plugin-dts: dropped' ]
