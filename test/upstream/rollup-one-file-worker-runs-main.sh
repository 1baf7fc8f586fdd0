#!/usr/bin/env bash
# With `inlineDynamicImports`, Rollup puts a worker that a plugin emits as a chunk into the file of the main program, so the worker thread runs that program too.
#
# rollup 4.71.1. The worker's own file only imports the main file. If the main program starts its worker at once, each worker starts another one, without end.
# Rollup refuses several inputs with this option, so one would expect an error for an emitted chunk as well. The dev server of Nuxt (nitropack 2.14.0) builds like this.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts rollup@4.71.1
echo "import { parentPort } from 'node:worker_threads'; parentPort?.postMessage('worker');" > worker.mjs
cat > main.mjs <<'JS'
import { isMainThread, parentPort, Worker } from 'node:worker_threads';
if (isMainThread) {
  const said = [];
  const worker = new Worker(new URL(import.meta.WORKER));
  worker.on('message', (message) => said.push(message));
  worker.on('exit', () => console.log(said.sort().join(' and ')));
} else {
  parentPort.postMessage('main program');
}
JS
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { rollup, VERSION } from 'rollup';

const emitWorker = {
  name: 'emit-worker',
  transform(code, id) {
    if (!id.endsWith('main.mjs')) return;
    const reference = this.emitFile({ type: 'chunk', id: './worker.mjs' });
    return { code: code.replace('WORKER', `ROLLUP_FILE_URL_${reference}`), map: null };
  },
};
console.log('rollup', VERSION, 'node', process.version);
const ran = {};
for (const inlineDynamicImports of [false, true]) {
  const build = await rollup({ input: 'main.mjs', plugins: [emitWorker], external: /^node:/ });
  const dir = `inline-${inlineDynamicImports}`;
  await build.write({ dir, entryFileNames: '[name].mjs', chunkFileNames: '[name].mjs', inlineDynamicImports });
  ran[dir] = execFileSync(process.execPath, [`${dir}/main.mjs`], { encoding: 'utf8' }).trim();
}
console.log('what the worker thread runs:', ran);
assert.deepEqual(ran, { 'inline-false': 'worker', 'inline-true': 'main program and worker' });
JS
node try.mjs
