import { type DeadLetter, TaskError } from 'rearguard';
import { natsPool } from 'rearguard/nats';
import { expect, it } from 'vitest';
import { hosted, numbers, resultsOf } from '../../support/nats/hosted.js';
import { natsServer } from '../../support/nats/server.js';

const TOO_LARGE = 129 * 2 ** 20;

const server = natsServer();

/** Returns the dead letter of task 50, on a host that has numbered other tasks before. All others must succeed. */
async function letterOf(task: object, timeout?: number): Promise<DeadLetter<unknown>> {
  const { pool } = hosted(server().url, { host: 'berlin-2' });
  await resultsOf(natsPool({ ...pool, scheduler: numbers(7) }));
  const letters: DeadLetter<unknown>[] = [];
  const pool$ = natsPool<unknown, number>({
    ...pool,
    scheduler: [...numbers(50), task, 51],
    timeout: (each) => (each === task && timeout) || 60_000,
    grace: 50,
    deadLetters: { next: (letter) => letters.push(letter) },
  });
  expect(await resultsOf(pool$)).toHaveLength(51);
  expect(letters.map(({ index }) => index)).toEqual([50]);
  return letters[0] as DeadLetter<unknown>;
}

it.each([
  ['exit', undefined, /berlin-2.*task 50\b/],
  ['throw', undefined, /task 50\b/],
  ['hang', 50, /task 50\b/],
])('a dead letter has the number of the task in its run, and the host: %s', async (what, timeout, text) => {
  const { error, history } = await letterOf({ n: 0, do: what }, timeout);
  expect(error.message).toMatch(text);
  expect(new Set(history.map(({ host }) => host))).toEqual(new Set(['berlin-2']));
});

it.each([
  ['task', () => ({ n: 0, ballast: new Uint8Array(TOO_LARGE) })],
  ['result', () => ({ n: 0, do: 'large', size: TOO_LARGE })],
])('a %s that is too large fails alone, and the error names the limit', async (_, task) => {
  const { error } = await letterOf(task());
  expect(error instanceof TaskError).toBe(true);
  expect(error.message).toMatch(/task 50\b.*130 MiB.*128 MiB/);
});

it('a host says that its worker file does not call exposeSolver', async () => {
  const { host } = hosted(server().url, {
    worker: new URL('../../fixtures/forgets-to-expose.worker.mjs', import.meta.url),
  });
  await expect(host.closed).rejects.toThrow(/exposeSolver/);
});
