import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { natsServer } from '../support/nats/server.js';

const nats = natsServer();

function start(name: string, ...args: string[]) {
  const file = fileURLToPath(new URL(`../../build/docs/snippets/shared-hosts/${name}.js`, import.meta.url));
  const env = { ...process.env, NATS_URL: nats().url, PORT: '0' };
  const child = spawn(process.execPath, [file, ...args], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}

it('the web servers of the guide share hosts, keys and ids', async () => {
  const host = start('host', 'large');
  const servers = [start('server'), start('server')];
  const urls = await Promise.all(servers.map(async ({ stdout }) => String(await once(stdout, 'data')).trim()));
  const ask = (server: number, query: string) => fetch(`${urls[server]}/?${query}`);
  const plain = async (server: number) => (await ask(server, 'pages=1')).text();
  for (const server of [0, 1]) expect(await plain(server)).toMatch(/^page 1\nreport /);

  // It holds the key of its tenant, so that the two equal requests meet.
  const endless = (await ask(0, 'tenant=a&pages=1000000')).body?.getReader();
  await endless?.read();
  const equal = [await ask(1, 'tenant=a&pages=2'), await ask(0, 'tenant=a&pages=2')];
  for (const server of [1, 0, 1]) await plain(server);
  await endless?.cancel();
  // Either server may claim the id first.
  const [first, second] = (await Promise.all(equal.map((response) => response.text()))).sort();
  expect([first, second]).toEqual([`page 1\npage 2\n${second}`, expect.stringMatching(/^report /)]);

  const exits = [...servers, host].map((child) => child.kill() && once(child, 'exit'));
  expect(await Promise.all(exits)).toEqual(new Array(3).fill([0, null]));
});
