import { get } from 'node:http';
import { describe, expect, test } from 'vitest';
import { type Running, startExample } from '../support/programs.js';

/** The product of two primes of 21 and 22 digits, which is infeasible to factor by trial division. */
const HARD_SEMIPRIME = `${(10n ** 20n + 39n) * (10n ** 21n + 117n)}`;

async function startServer(...args: string[]): Promise<Running & { readonly url: string }> {
  const server = startExample('examples/http-server/server.ts', ...args);
  const [, url = ''] = await server.until('stdout', /^listening on (http:\S+)\n/);
  return { ...server, url };
}

const sendRequest = async (url: string, init?: RequestInit): Promise<{ status: number; body: unknown }> => {
  const response = await fetch(url, init);
  return { status: response.status, body: await response.json() };
};

const HINT = { error: 'use GET /factors/N, where N is an integer of up to 60 digits' };

describe('the HTTP endpoint', () => {
  test('answers many requests at once', async () => {
    const { url } = await startServer('--workers', '2');
    const numbers = Array.from({ length: 100 }, (_, i) => 2 ** (i % 50) * 3);
    const answers = await Promise.all(numbers.map((number) => sendRequest(`${url}/factors/${number}`)));
    expect(answers).toEqual(
      numbers.map((number, i) => ({
        status: 200,
        body: { of: `${number}`, primes: [...new Array(i % 50).fill('2'), '3'] },
      })),
    );
  });

  test('distinguishes client errors from server errors', async () => {
    const { url } = await startServer('--workers', '1');
    expect(await sendRequest(`${url}/factors/1001`)).toEqual({
      status: 200,
      body: { of: '1001', primes: ['7', '11', '13'] },
    });
    expect(await sendRequest(`${url}/factors/x`)).toEqual({ status: 400, body: HINT });
    expect(await sendRequest(`${url}/factors/${'9'.repeat(61)}`)).toEqual({ status: 400, body: HINT });
    expect(await sendRequest(`${url}/factors/15`, { method: 'POST' })).toEqual({ status: 400, body: HINT });
    expect(await sendRequest(`${url}/`)).toEqual({ status: 400, body: HINT });
    const none = { error: '1 has no prime factors: use an integer of at least 2' };
    expect(await sendRequest(`${url}/factors/1`)).toEqual({ status: 422, body: none });
  });

  test('times out slow requests', async () => {
    const { url } = await startServer('--limit', '0.1');
    expect(await sendRequest(`${url}/factors/${HARD_SEMIPRIME}`)).toEqual({
      status: 504,
      body: { error: 'not done within 0.1 s' },
    });
  });

  test('frees the worker when the client disconnects', async () => {
    const { url, until } = await startServer('--workers', '1', '--limit', '100');
    const request = get(`${url}/factors/${HARD_SEMIPRIME}`).on('error', () => undefined);
    await until('stdout', new RegExp(`factoring ${HARD_SEMIPRIME}\n`));
    request.destroy();
    await until('stdout', new RegExp(`cancelled ${HARD_SEMIPRIME}: the client has disconnected\n`));
    expect(await sendRequest(`${url}/factors/15`)).toEqual({ status: 200, body: { of: '15', primes: ['3', '5'] } });
  });

  test('on SIGTERM answers pending requests, accepts no more and exits', async () => {
    const { url, until, signal, ended } = await startServer('--workers', '1', '--limit', '100');
    const slow = sendRequest(`${url}/factors/1000000000000037`);
    await until('stdout', /factoring 1000000000000037\n/);

    signal('SIGTERM');
    expect(await slow).toEqual({ status: 200, body: { of: '1000000000000037', primes: ['1000000000000037'] } });
    const { code, stdout, stderr } = await ended;

    expect(stdout).toMatch(/\nclosed: all requests were answered\n$/);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    await expect(sendRequest(`${url}/factors/15`)).rejects.toThrow('fetch failed');
  });
});
