#!/usr/bin/env bash
# In a worker thread of Node, `print` of pyodide 314.0.8 raises an OSError. On the main thread it works, and so it does with the option `stdout`.
#
# pyodide writes to `process.stdout.fd`, and the stream of a worker thread has no descriptor.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund pyodide@314.0.8
cat > try.mjs <<'JS'
import { once } from 'node:events';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { loadPyodide } from 'pyodide';

async function tryPrint(options) {
  const python = await loadPyodide(options);
  try {
    python.runPython('print("hello")');
    return 'works';
  } catch (error) {
    return error.type;
  }
}

if (isMainThread) {
  const inThread = async (workerData) => (await once(new Worker(import.meta.filename, { workerData, stdout: true, stderr: true }), 'message'))[0];
  console.log(`main thread ${await tryPrint()}; worker thread ${await inThread(false)}; with stdout ${await inThread(true)}`);
} else parentPort.postMessage(await tryPrint(workerData ? { stdout: console.log } : {}));
JS
seen=$(node try.mjs | tail -n 1)
echo "node $(node --version), pyodide 314.0.8: $seen"
[ "$seen" = 'main thread works; worker thread OSError; with stdout works' ]
