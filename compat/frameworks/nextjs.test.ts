import { expect, test } from 'vitest';
import { start } from '../../test/support/programs.js';
import { buildApp } from './build-app.js';
import { sendRequest } from './requests.js';

test('Next.js route handlers respond and stream in production, cancel tasks on disconnect, and exit on SIGTERM', async () => {
  const folder = await buildApp('nextjs', 'next', 'build');
  const app = start('node', ['node_modules/next/dist/bin/next', 'start', '--port', '0'], folder, {
    NEXT_TELEMETRY_DISABLED: '1',
  });
  const [, url = ''] = await app.until('stdout', /Local: +(http:\S+)/);

  const answers = [10, 100, 1_000].map((limit) => sendRequest(`${url}/primes/${limit}`).answer);
  expect(await Promise.all(answers)).toEqual(
    [4, 25, 168].map((primes) => ({ status: 200, body: `{"primes":${primes}}` })),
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

  app.signal('SIGTERM');
  expect(await app.ended).toMatchObject({ code: 143 });
});
