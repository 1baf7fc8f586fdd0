// An instance that has data, but would arrive as `{}`, is refused.
import { createPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { typedFixture } from '../../support/pools.js';

/** Its only data is what `toJSON` returns. */
class Hidden {
  readonly #json: () => unknown;
  constructor(json: () => unknown) {
    this.#json = json;
  }
  toJSON(): unknown {
    return this.#json();
  }
}

class Tags {
  readonly #tags: string[];
  constructor(...tags: string[]) {
    this.#tags = tags;
  }
  [Symbol.iterator](): Iterator<string> {
    return this.#tags.values();
  }
}

const price = new Hidden(() => '2.50');
const refused = (path: string) => ({
  name: 'DataCloneError',
  message: expect.stringMatching(new RegExp(`^${path} is a \\w+, which would arrive as an empty object`)),
});

/** In production, no warning tells of a value that arrives empty. */
function inProduction(): void {
  vi.stubEnv('NODE_ENV', 'production');
  onTestFinished(() => void vi.unstubAllEnvs());
}

async function echo(value: unknown): Promise<unknown> {
  inProduction();
  await using pool = createPool(inlineWorker((task: { value: unknown }) => task.value));
  return await pool.run({ value });
}

it.each([
  ['a URL', new URL('https://shop.example/cart')],
  ['URLSearchParams', new URLSearchParams('page=2')],
  ['an instance whose toJSON gives a string', price],
  ['an instance whose toJSON gives 0', new Hidden(() => 0)],
  ['an instance whose toJSON gives a record', new Hidden(() => ({ cents: 250 }))],
  ['an instance whose iterator gives something', new Tags('new')],
  ['such an instance deep in a large value', [...Array(2_000).fill('row'), new Map([['price', price]])]],
])('a task fails if it holds %s', async (_, value) => {
  await expect(echo(value)).rejects.toMatchObject({ name: 'TaskError', cause: { name: 'DataCloneError' } });
});

it.each([
  ['has no members', new (class Zone {})(), {}],
  ['has a toJSON that gives an empty record', new Hidden(() => ({})), {}],
  ['has a toJSON that gives null', new Hidden(() => null), {}],
  ['has a toJSON that throws', new Hidden(() => JSON.parse('')), {}],
  ['has an iterator that gives nothing', new Tags(), {}],
  ['also has a public field', Object.assign(new Tags('new'), { id: 1 }), { id: 1 }],
])('an instance is sent if it %s', async (_, value, copy) => {
  expect(await echo(value)).toStrictEqual(copy);
});

it('createPool throws if workerData holds such an instance', () => {
  const worker = inlineWorker((n: number) => n, { setup: (_: { price: Hidden }) => undefined });
  expect(() => createPool(worker, { workerData: { price } })).toThrow(/workerData\.price.*empty object/);
});

describe.each(['thread', 'process'] as const)('with a worker %s', (isolation) => {
  it('such an instance fails only its own call, as a task, a result or progress, and the error has its path', async () => {
    inProduction();
    const worker = typedFixture<unknown, unknown>('values/hidden-data.worker.mjs');
    await using pool = createPool(worker, { size: 1, isolation });
    const calls = [{ price }, 'result', 'progress', 'other'].map((task) => pool.run(task, { onProgress: () => {} }));
    expect(await Promise.all(calls.map((call) => call.catch(({ cause }) => cause)))).toMatchObject([
      refused('task.price'),
      refused('result.price'),
      refused('progress.price'),
      'other',
    ]);
    expect(pool.status.lostWorkers).toBe(0);
  });
});
