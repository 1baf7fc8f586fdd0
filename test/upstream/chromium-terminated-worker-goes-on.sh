#!/usr/bin/env bash
# Chromium stops a Web Worker in the middle of a computation only about two seconds after worker.terminate(). Firefox stops it at once.
# Until then the worker computes, and other tabs and workers still receive what it sends over a BroadcastChannel.
#
# So code that replaces a terminated worker has to expect that both work at the same time.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm init -y >/dev/null
npm install --silent --no-audit --no-fund playwright-core@1.64.1
CHROMIUM=$(command -v "${CHROMIUM_BIN:-chromium}")
FIREFOX=$(command -v "${FIREFOX_BIN:-firefox-esr}")
export CHROMIUM FIREFOX
cat > worker.js <<'JS'
const channel = new BroadcastChannel('signs of life');
for (let last = 0; ; ) {
  if (performance.now() - last < 50) continue;
  last = performance.now();
  channel.postMessage('still here');
}
JS
cat > page.js <<'JS'
async function run() {
  const channel = new BroadcastChannel('signs of life');
  const worker = new Worker('/worker.js');
  await new Promise((resolve) => (channel.onmessage = resolve));
  worker.terminate();
  const terminatedAt = performance.now();
  let last = terminatedAt;
  channel.onmessage = () => (last = performance.now());
  await new Promise((resolve) => setTimeout(resolve, 4_000));
  return { wentOnForMs: Math.round(last - terminatedAt) };
}
JS
cat > try.mjs <<'JS'
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { chromium, firefox } from 'playwright-core';

const server = createServer(async ({ url }, response) => {
  response.setHeader('content-type', url.endsWith('.js') ? 'text/javascript' : 'text/html');
  response.end(url.endsWith('.js') ? await readFile(`.${url}`) : '<!doctype html><script src="/page.js"></script>');
});
await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
const seen = {};
for (const [name, launching] of Object.entries({
  Chromium: chromium.launch({ executablePath: process.env.CHROMIUM, args: ['--no-sandbox'] }),
  Firefox: firefox.launch({ executablePath: process.env.FIREFOX, channel: 'moz-firefox' }),
})) {
  const browser = await launching;
  const page = await (await browser.newContext()).newPage();
  const printed = [];
  page.on('pageerror', ({ message }) => printed.push(message));
  await page.goto(`http://localhost:${server.address().port}/`);
  seen[name] = { ...(await page.evaluate('run()')), printed };
  console.log(name, browser.version(), seen[name]);
  await browser.close();
}
server.close();
assert.ok(seen.Chromium.wentOnForMs > 1_000);
assert.ok(seen.Firefox.wentOnForMs < 1_000);
JS
node try.mjs
