#!/usr/bin/env bash
# webpack finds `echo.ts` for `new Worker(new URL('./echo.js', import.meta.url))`, but only as long as no loader is registered for TypeScript.
#
# webpack 5.114.1. Its own TypeScript support sets `resolve.extensionAlias`, and is switched off by a rule for `.ts` files, such as that of ts-loader 9.5.4.
# So adding the loader breaks a build that worked. Setting the alias yourself mends it.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund webpack@5.114.1 ts-loader@9.5.4 typescript@5.9.3 node@24.16.0
mkdir src
echo '{ "type": "module" }' > src/package.json
echo "import { parentPort } from 'worker_threads'; const text: string = 'started'; parentPort?.postMessage(text);" > src/echo.ts
echo "import { Worker } from 'worker_threads'; new Worker(new URL('./echo.js', import.meta.url)).once('message', console.log);" > src/main.js
echo '{ "compilerOptions": { "target": "es2022", "module": "esnext" } }' > tsconfig.json
cat > try.cjs <<'JS'
const assert = require('node:assert/strict');
const { execFileSync } = require('node:child_process');
const { promisify } = require('node:util');
const webpack = require('webpack');
console.log('webpack', webpack.version, 'node', process.version);
const loader = { module: { rules: [{ test: /\.ts$/, loader: 'ts-loader', options: { transpileOnly: true } }] } };
const settings = { default: {}, loader, loaderAndAlias: { ...loader, resolve: { extensionAlias: { '.js': ['.js', '.ts'] } } } };
(async () => {
  const seen = {};
  for (const [name, setting] of Object.entries(settings)) {
    const path = `${__dirname}/${name}`;
    const stats = await promisify(webpack)({ context: __dirname, mode: 'none', target: 'node20', entry: './src/main.js', output: { path }, ...setting });
    const [error] = stats.compilation.errors;
    seen[name] = error ? error.message.split(' in ')[0] : execFileSync(process.execPath, [`${path}/main.js`], { encoding: 'utf8' }).trim();
  }
  console.log(seen);
  assert.deepEqual(seen, { default: 'started', loader: "Module not found: Error: Can't resolve './echo.js'", loaderAndAlias: 'started' });
})();
JS
node_modules/.bin/node try.cjs
