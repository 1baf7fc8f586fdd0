import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { newProject, ROOT, runExample, start, startExample } from '../../support/programs.js';
import { waitFor } from '../../support/wait-for.js';

/** Counting the primes below this limit always exceeds the timeout. */
const ENDLESS = 1e9;
const MAX_QUEUE = 100;

describe.each(['express', 'fastify'])('the %s server', (framework) => {
  async function startServer() {
    const server = start('node', [`examples/recipes/${framework}.ts`], ROOT, { PORT: '0' });
    const [, origin] = await server.until('stdout', /^listening on (http:\S+)\n/);
    return { ...server, url: `${origin}/primes` };
  }

  const headers = { 'content-type': 'application/json' };
  const post = (url: string, below: unknown, signal: AbortSignal | null = null) =>
    fetch(url, { method: 'POST', headers, body: JSON.stringify({ below }), signal });

  async function sendRequest(url: string, below: unknown) {
    const response = await post(url, below);
    return { status: response.status, body: await response.json() };
  }

  /** Resolves when the server has received the headers and is waiting for the body. */
  async function beginPost(url: string) {
    const upload = request(url, { method: 'POST', headers: { ...headers, expect: '100-continue' } });
    await once(upload, 'continue');
    return upload;
  }

  test('responds with the result, 400 for invalid input, or 504 after the timeout', async () => {
    const { url } = await startServer();
    expect(await Promise.all([100, 'many', ENDLESS].map((below) => sendRequest(url, below)))).toMatchObject([
      { status: 200, body: { primes: 25 } },
      { status: 400 },
      { status: 504 },
    ]);
  });

  test('does not convert a value of another type to a number', async () => {
    const { url } = await startServer();
    const responses = await Promise.all([null, true, '100', [100]].map((below) => sendRequest(url, below)));
    expect(responses.map(({ status }) => status)).toEqual([400, 400, 400, 400]);
  });

  test.each(['SIGINT', 'SIGTERM'] as const)('answers a POST that is half received at %s, then exits', async (name) => {
    const { url, signal, until, ended } = await startServer();
    const upload = await beginPost(url);
    upload.write('{"below":');
    signal(name);
    await until('stdout', /shutting down\n/);

    const [response] = await once(upload.end('100}'), 'response');
    expect(response.statusCode).toBe(200);
    expect(response.headers.connection).toBe('close');
    expect(await json(response)).toEqual({ primes: 25 });
    expect(await ended).toMatchObject({ code: 0, stderr: '' });
  });

  test('ends at a second Ctrl-C, although a request is open', async () => {
    const { url, signal, until, ended, child } = await startServer();
    (await beginPost(url)).on('error', () => undefined);
    signal('SIGINT');
    await until('stdout', /shutting down\n/);
    signal('SIGINT');
    await ended;
    expect(child.signalCode).toBe('SIGINT');
  });

  test('responds with 503 while the queue is full, and recovers', async () => {
    const { url, until } = await startServer();
    const clients = new AbortController();
    const requests = Array.from({ length: MAX_QUEUE + availableParallelism() + 30 }, async () => {
      const response = await post(url, ENDLESS, clients.signal);
      expect([response.status, response.headers.get('retry-after')]).toEqual([503, '1']);
    });
    await Promise.any(requests);
    clients.abort();
    await until('stdout', /(client disconnected\n){50}/);
    expect(await sendRequest(url, 100)).toEqual({ status: 200, body: { primes: 25 } });
  });

  test('cancels the task when the client disconnects', async () => {
    const { url, until } = await startServer();
    const upload = await beginPost(url);
    upload.on('error', () => undefined).end(JSON.stringify({ below: ENDLESS }));
    // The task has reached the pool by the time that a later request is answered.
    await sendRequest(url, 'many');
    upload.destroy();
    await until('stdout', /client disconnected\n/);
    expect(await sendRequest(url, 100)).toEqual({ status: 200, body: { primes: 25 } });
  });
});

describe('the service in a pod', () => {
  /** Starts a program of the recipe in a copy of its folder, with other code in the worker file. */
  function startWithWorker(program: string, code: string) {
    const home = newProject(join(ROOT, 'examples/recipes'));
    writeFileSync(join(home, 'primes.worker.ts'), code);
    return { home, ...start('node', [`kubernetes/${program}`, '0'], home) };
  }

  const codeOf = async (port: string | undefined, path: string) =>
    (await fetch(`http://127.0.0.1:${port}/${path}`)).status;

  test('becomes ready, drains on SIGTERM, and exits', async () => {
    const { until, signal, ended } = startExample('examples/recipes/kubernetes/service.ts', '0');
    const [, port] = await until('stdout', /^health on port (\d+)\n/);
    await waitFor(async () => expect(await codeOf(port, 'ready')).toBe(200));
    for (const path of ['ready', 'alive']) {
      const response = await fetch(`http://127.0.0.1:${port}/${path}`);
      expect([path, response.status, await response.text()]).toEqual([path, 200, 'running']);
    }
    signal('SIGTERM');
    const { code, stdout, stderr } = await ended;
    expect(stderr).toBe('');
    expect(stdout).toMatch(/\ndrained: every job that was taken is done: true\n$/);
    expect(code).toBe(143);
  });

  test('is alive but not ready while a broken worker file loads, and then fails', async () => {
    const { home, until, ended } = startWithWorker(
      'service.ts',
      `import { existsSync } from 'node:fs';
      import { setTimeout } from 'node:timers/promises';
      while (!existsSync('probed')) await setTimeout(10);
      throw new Error('a broken worker file');`,
    );
    const [, port] = await until('stdout', /^health on port (\d+)\n/);
    expect([await codeOf(port, 'alive'), await codeOf(port, 'ready')]).toEqual([200, 503]);
    writeFileSync(join(home, 'probed'), '');
    expect(await ended).toMatchObject({ code: 1, stderr: expect.stringContaining('a broken worker file') });
  });

  test('gets past its probe task with a sound solver', async () => {
    const ending = await runExample('examples/recipes/kubernetes/probe.ts');
    expect(ending).toMatchObject({ code: 0, stdout: 'ready\n', stderr: '' });
  });

  test('exits at its probe task if the solver always throws', async () => {
    const { ended } = startWithWorker(
      'probe.ts',
      `import { exposeSolver } from 'rearguard/worker';
      exposeSolver(() => { throw new Error('a broken solver'); });`,
    );
    expect(await ended).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining('a broken solver') });
  });

  test('has enough time to drain before SIGKILL', () => {
    const read = (file: string): string => readFileSync(`${ROOT}/examples/recipes/kubernetes/${file}`, 'utf8');
    const number = (text: string, pattern: RegExp): number => Number(pattern.exec(text)?.[1]?.replace('_', ''));
    const within = number(read('service.ts'), /timeout: ([\d_]+)/);
    const stopTimeout = number(read('service.ts'), /stopTimeout: ([\d_]+)/);
    const gracePeriod = number(read('deployment.yaml'), /terminationGracePeriodSeconds: (\d+)/);
    expect(within + stopTimeout).toBeLessThan(gracePeriod * 1_000);
  });
});
