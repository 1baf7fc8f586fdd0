// An open-loop client: `client.mjs <port>`. One that waited for each response would count a stall only once.
import { once } from 'node:events';
import { Agent, get } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const INTERVAL_MS = 4;
/** Opened in advance, so that a stall of up to a second does not add the cost of connecting. */
const CONNECTIONS = 1000 / INTERVAL_MS;

const target = { host: '127.0.0.1', port: process.argv[2], agent: new Agent({ keepAlive: true }) };

async function request() {
  const [response] = await once(get(target), 'response');
  await text(response);
}

process.on('disconnect', () => process.exit());
await Promise.all(Array.from({ length: CONNECTIONS }, request));
process.send('ready');

let isStopped = false;
process.on('message', (command) => {
  isStopped = command === 'stop';
});
await once(process, 'message');

const latencies = [];
for (let dueAt = performance.now(); !isStopped; dueAt += INTERVAL_MS) {
  while (performance.now() < dueAt) await sleep(Math.max(1, Math.ceil(dueAt - performance.now())));
  latencies.push(request().then(() => performance.now() - dueAt));
}
process.send(await Promise.all(latencies));
