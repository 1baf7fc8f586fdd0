import { expect, test } from 'vitest';
import { start } from '../../support/programs.js';
import { buildApp } from './build-app.js';
import { sendRequest } from './requests.js';
import { runInDevelopment, runInProduction, type ServerApp } from './servers.js';

const NEXT = 'node_modules/next/dist/bin/next';

const app: ServerApp = {
  name: 'nextjs',
  build: [NEXT, 'build'],
  output: '.next',
  start: [NEXT, 'start'],
  develop: [NEXT, 'dev'],
  sources: 'app/primes',
  entryPoints: ['page', 'route', 'action'],
  ignoresWorkerEdits: true,
};

test('a pool runs in each bundle of the server that Next.js builds', () => runInProduction(app));

test('a pool runs in each bundle of the Next.js dev server, also after an edit', () => runInDevelopment(app));

test('Next.js route handlers respond and stream in production, cancel tasks on disconnect, and exit on SIGTERM', async () => {
  const folder = await buildApp('nextjs', 'next', 'build');
  const server = start('node', [NEXT, 'start', '--port', '0'], folder, {
    NEXT_TELEMETRY_DISABLED: '1',
  });
  const [, url = ''] = await server.until('stdout', /Local: +(http:\S+)/);

  const answers = [10, 100, 1_000].map((limit) => sendRequest(`${url}/primes/${limit}`).answer);
  expect(await Promise.all(answers)).toEqual(
    [4, 25, 168].map((primes) => ({ status: 200, body: expect.stringMatching(`^${primes} primes,`) })),
  );

  // This response is infinite.
  const { body } = await fetch(`${url}/primes/stream`);
  const lines = body?.pipeThrough(new TextDecoderStream()).getReader();
  expect(await lines?.read()).toMatchObject({
    value: expect.stringMatching(/^168 primes below 1000\n/),
  });
  await lines?.cancel();
  const status = async () => JSON.parse((await sendRequest(`${url}/primes/status`).answer).body);
  await expect.poll(status).toMatchObject({ phase: 'running', queued: 0, inFlight: 0 });

  server.signal('SIGTERM');
  expect(await server.ended).toMatchObject({ code: 143 });
});
