#!/usr/bin/env bash
# Node does not list asynchronous calls of native add-ons among the resources that keep a thread alive, although they do keep it alive.
#
# bcrypt 6.0.0 in Node 26.15. `process.getActiveResourcesInfo()` names timers, sockets and file requests. It is empty while a hash is computed, and the worker
# still ends only after that. So nobody can see from the list whether ending the thread would interrupt an add-on.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund --ignore-scripts bcrypt@6.0.0
cat > try.mjs <<'JS'
import { isMainThread, parentPort, Worker } from 'node:worker_threads';
import { fileURLToPath } from 'node:url';
if (isMainThread) {
  const said = [];
  const worker = new Worker(fileURLToPath(import.meta.url));
  worker.on('message', (message) => said.push(message));
  worker.on('exit', () => console.log(said.join(', ')));
} else {
  const { default: bcrypt } = await import('bcrypt');
  bcrypt.hash('text', 12, () => parentPort.postMessage('hash computed'));
  setImmediate(() => parentPort.postMessage(`listed meanwhile: ${JSON.stringify(process.getActiveResourcesInfo())}`));
}
JS
seen=$(node try.mjs)
echo "$seen"
[ "$seen" = 'listed meanwhile: [], hash computed' ]
