import { availableParallelism } from 'node:os';
import { expect, test } from 'vitest';
import { start } from '../../support/programs.js';
import { buildApp } from './build-app.js';
import { sendRequest } from './requests.js';

let built: Promise<string> | undefined;

async function startApp() {
  built ??= buildApp('nestjs', 'tsc');
  const folder = await built;
  const app = start('node', ['dist/main.js'], folder, { PORT: '0' });
  const [, url = ''] = await app.until('stdout', /^listening on (http:\S+)$/m);
  return { app, url };
}

test('a Nest app responds, streams, and finishes pending requests on SIGTERM', async () => {
  const { app, url } = await startApp();
  expect(await sendRequest(`${url}/primes/below/100`).answer).toEqual({
    status: 200,
    body: '{"primes":25}',
  });
  const { body } = await sendRequest(`${url}/primes/stream`).answer;
  expect(body.match(/\d+(?=})/g)).toEqual(['4', '25', '168', '1229']);

  // More requests than workers, each a second of work.
  const open = Array.from({ length: 4 }, () => sendRequest(`${url}/primes/below/3000000`));
  await Promise.all(open.map(({ sent }) => sent));
  // The server has read them when it answers one that was sent later.
  await sendRequest(`${url}/primes/below/10`).answer;
  app.signal('SIGTERM');
  for (const { answer } of open) expect(await answer).toEqual({ status: 200, body: '{"primes":216816}' });
  const { stdout, stderr } = await app.ended;
  expect(stderr).toBe('');
  const [, taken, done] = stdout.match(/(\d+) jobs taken, (\d+) done/) ?? [];
  expect(Number(taken)).toBeGreaterThan(0);
  expect(done).toBe(taken);
});

test('a Nest app answers 503 when its queue is full, and cancels the tasks of clients that disconnect', async () => {
  const { app, url } = await startApp();
  // These tasks would take years, so the only possible answer is a rejection.
  const controller = new AbortController();
  const requests = Array.from({ length: availableParallelism() + 101 }, () =>
    fetch(`${url}/primes/below/1000000000000`, { signal: controller.signal }),
  );
  expect((await Promise.any(requests)).status).toBe(503);

  controller.abort();
  await expect
    .poll(() => sendRequest(`${url}/primes/below/100`).answer)
    .toEqual({ status: 200, body: '{"primes":25}' });
  // The pool closes only if none of those tasks is left.
  app.signal('SIGTERM');
  expect((await app.ended).stderr).toBe('');
});
