#!/usr/bin/env bash
# In a private window of WebKitGTK 2.50, every second `new Worker(url)` of a cross-origin isolated page fails if `vite preview` serves it.
# Vite's response "304 Not Modified" does not repeat Cross-Origin-Embedder-Policy. A normal window accepts that.
#
# So a pool, which loads one script many times, should try again after a worker has failed to load.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund vite@8.4.4
BROWSER=$(ls /usr/lib/*/webkit2gtk-4.1/MiniBrowser)
export BROWSER
dpkg-query --show webkit2gtk-driver
mkdir dist
echo 'postMessage(1);' > dist/worker.js
cat > dist/index.html <<'HTML'
<script type="module">
  const events = [];
  while (events.length < 4) {
    const worker = new Worker('/worker.js', { type: 'module' });
    const { type } = await new Promise((resolve) => (worker.onmessage = worker.onerror = resolve));
    events.push(type);
  }
  fetch('/', { method: 'POST', headers: { events } });
</script>
HTML
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { preview } from 'vite';

const headers = { 'Cross-Origin-Opener-Policy': 'same-origin', 'Cross-Origin-Embedder-Policy': 'require-corp' };

async function startWorkers(flags, repeatsHeader) {
  const server = await preview({ preview: { host: '127.0.0.1', port: 0, headers } });
  const browser = spawn(process.env.BROWSER, [...flags, server.resolvedUrls.local[0]]);
  const events = await new Promise((resolve) => {
    server.httpServer.prependListener('request', (request, response) => {
      if (repeatsHeader) response.setHeader('Cross-Origin-Embedder-Policy', 'require-corp');
      if (request.method === 'POST') resolve(request.headers.events);
    });
  });
  browser.kill();
  await once(browser, 'close');
  await server.close();
  console.log({ flags, repeatsHeader, events });
  return events;
}

assert.equal(await startWorkers(['--private'], false), 'message,error,message,error');
assert.equal(await startWorkers(['--private'], true), 'message,message,message,message');
assert.equal(await startWorkers([], false), 'message,message,message,message');
JS
HOME=$dir DBUS_SESSION_BUS_ADDRESS=disabled: xvfb-run -a node try.mjs
