import { expect, test } from 'vitest';
import { start } from '../../support/programs.js';
import { buildApp } from './build-app.js';
import { sendRequest } from './requests.js';

test('a Nest app in CommonJS that Rspack has built responds, streams, and exits on SIGTERM', async () => {
  const folder = await buildApp('nestjs-rspack', 'nest', 'build', '--builder', 'rspack');
  const app = start('node', ['dist/main.js'], folder, { PORT: '0' });
  const [, url = ''] = await app.until('stdout', /^listening on (http:\S+)$/m);

  expect(await sendRequest(`${url}/primes/below/100`).answer).toEqual({ status: 200, body: '{"primes":25}' });
  const { body } = await sendRequest(`${url}/primes/stream`).answer;
  expect(body.match(/\d+(?=})/g)).toEqual(['4', '25', '168', '1229']);

  app.signal('SIGTERM');
  expect((await app.ended).stderr).toBe('');
});
