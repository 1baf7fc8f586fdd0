// Takes docs/images/board.jpg: the board of a real run after a minute, in which hosts join.
//   node scripts/pictures/record-board.mjs
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';
import { natsPool, serveWorkers } from 'rearguard/nats';
import { serveBoard } from 'rearguard/report';
import { inlineWorker } from 'rearguard/testing';
import { findBrowser } from '../browsers.mjs';
import { startNatsServer } from '../nats-server.mjs';

const server = await startNatsServer();
const common = { connection: server.url, name: 'thumbnails' };
const worker = inlineWorker(async ({ photo }) => {
  await sleep(100 + ((photo * 7919) % 400));
  if (photo % 900 === 417) throw new Error('the file ends too early');
});
const run$ = natsPool({
  ...common,
  scheduler: Array.from({ length: 10_000 }, (_, photo) => ({ photo, width: 320 })),
  retry: { attempts: 3 },
  deadLetters: { next() {} },
});
const board = await serveBoard(run$, { port: 0, name: common.name });
console.log(board.url);
run$.subscribe({ error() {} });
const hosts = [];
for (const options of [
  { host: 'alder', size: 4 },
  { host: 'birch', size: 8 },
  { host: 'cedar', size: 6, labels: ['gpu'] },
]) {
  hosts.push(serveWorkers({ ...common, ...options, worker }));
  await sleep(20_000);
}

const browser = await chromium.launch({ executablePath: findBrowser('chromium') });
const page = await browser.newPage({ viewport: { width: 1000, height: 500 } });
await page.goto(board.url);
await page.screenshot({ path: fileURLToPath(new URL('../../docs/images/board.jpg', import.meta.url)), fullPage: true });
await Promise.all([browser.close(), board.close(), run$.terminate()]);
await Promise.all(hosts.map((host) => host.close()));
await server.close();
