// A call that has to wait sends a small record of primitives as it was at the call. No other value is copied early.
import { type CreatePoolOptions, createPool, type Pool } from 'rearguard';
import { type InlineWorkerOptions, inlineWorker } from 'rearguard/testing';
import { exposeSolver, type TaskContext } from 'rearguard/worker';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { all } from '../support/pools.js';
import { warnings } from '../support/warnings.js';

type Query = { page: number };
const PAGES = [1, 2, 3, 4, 5];

/** Its worker has not started yet, so the first calls wait. */
function open<T, R>(
  solve: (task: T, context: TaskContext) => R,
  { faults, ...options }: CreatePoolOptions & InlineWorkerOptions = {},
): Pool<T, R> {
  warnings();
  const pool = createPool(inlineWorker(solve as never, {}, { faults }), { size: 1, ...options });
  onTestFinished(() => pool.terminate());
  return pool as Pool<T, R>;
}

const pageOf = ({ page }: Query): number => page;

/** Makes a call for each page, always with the same object. */
function refill<R>(call: (query: Query) => Promise<R>): Promise<R[]> {
  const query = { page: 0 };
  return Promise.all(PAGES.map((page) => call(Object.assign(query, { page }))));
}

describe('each call gets its own values of a record that is refilled', () => {
  it.each(['development', 'production'])('with run, in %s', async (mode) => {
    vi.stubEnv('NODE_ENV', mode);
    onTestFinished(() => void vi.unstubAllEnvs());
    const pool = open(pageOf);
    expect(await refill((query) => pool.run(query))).toEqual(PAGES);
  });

  it('with run$', async () => {
    const pool = open(pageOf);
    expect((await refill((query) => all(pool.run$(query)))).flat()).toEqual(PAGES);
  });

  it('after a crash', async () => {
    const pool = open(pageOf, { faults: [{ worker: 1, direction: 'from-worker', frame: 2, do: 'crash' }] });
    expect(await refill((query) => pool.run(query))).toEqual(PAGES);
    expect(pool.status).toMatchObject({ lostWorkers: 1, retried: 1 });
  });

  it('in a retry', async () => {
    function failOnce({ page }: Query, { attempt }: TaskContext): number {
      if (attempt === 1) throw new Error('busy');
      return page;
    }
    const pool = open(failOnce, { retry: 1 });
    expect(await refill((query) => pool.run(query))).toEqual(PAGES);
  });

  it('if the record is refilled while its call waits for a retry', async () => {
    const query = { page: 1 };
    const pool = open((task: Query, { attempt }) => (attempt > 1 ? task.page : JSON.parse('')));
    const delay = () => {
      queueMicrotask(() => query.page++);
      return 1;
    };
    expect(await pool.run(query, { retry: { count: 1, delay } })).toBe(1);
  });

  it('if the calls are made in a callback of the pool', async () => {
    const pool = open(({ page }: Query, { reportProgress }) => {
      reportProgress(page);
      return page;
    });
    let pages: Promise<number[]> | undefined;
    const onProgress = () => {
      pages = refill((query) => pool.run(query));
    };
    await pool.run({ page: 0 }, { onProgress });
    expect(await pages).toEqual(PAGES);
  });
});

describe('a retry sees a token that was renewed after the attempt failed', () => {
  function check(token: string): string {
    if (token !== 'new') throw new Error('401');
    return 'ok';
  }
  const renewing = (auth: { token: string }) => ({
    count: 1,
    delay() {
      auth.token = 'new';
      return 1;
    },
  });

  it('in the record itself', async () => {
    const auth = { token: 'old' };
    const pool = open(({ token }: typeof auth) => check(token), { retry: renewing(auth) });
    expect(await pool.run(auth)).toBe('ok');
  });

  it('in an object that the calls share', async () => {
    const auth = { token: 'old' };
    const pool = open((task: { auth: typeof auth }) => check(task.auth.token), { retry: renewing(auth) });
    expect(await Promise.all([pool.run({ auth }), pool.run({ auth })])).toEqual(['ok', 'ok']);
  });
});

it.each([
  [256, 'at the call', 1],
  [257, 'when it is sent, so that calls can share a table', 2],
])('a record of %i fields is read %s', async (length, _, page) => {
  const words = Object.fromEntries(Array.from({ length: length - 1 }, (_, at) => [`word${at}`, at]));
  const query = { ...words, page: 1 };
  const call = open(pageOf).run(query);
  query.page = 2;
  expect(await call).toBe(page);
});

it('the error of a call has the original record as its task', async () => {
  const query = { page: 1 };
  const { task } = await open<Query, never>(() => JSON.parse('') as never)
    .run(query)
    .catch((error) => error);
  expect(task).toBe(query);
});

it('a graph keeps its references', async () => {
  const nodes = Array.from({ length: 300 }, (_, id) => ({ id }));
  const pool = open((task: { nodes: unknown[]; start: unknown }) => task.nodes.indexOf(task.start));
  expect(await Promise.all(PAGES.map((at) => pool.run({ nodes, start: nodes[at] })))).toEqual(PAGES);
});

it('a serializer gets the original record', async () => {
  const encode = vi.fn((value: unknown) => JSON.stringify(value));
  const serializer = { encode, decode: (text: unknown) => JSON.parse(text as string) };
  await using pool = createPool(exposeSolver(pageOf, { serializer }), { size: 1, serializer });
  const query = { page: 1 };
  expect(await pool.run(query)).toBe(1);
  expect(encode.mock.calls.some(([value]) => value === query)).toBe(true);
});

it('a proxy fails its call, as it does without a wait', async () => {
  const call = open(pageOf).run(new Proxy({ page: 1 }, {}));
  await expect(call).rejects.toMatchObject({ name: 'TaskError', cause: { name: 'DataCloneError' } });
});

it('a getter that throws rejects its call', async () => {
  const query = {
    get page(): number {
      throw new Error('no page');
    },
  };
  await expect(open(pageOf).run(query)).rejects.toMatchObject({ name: 'TaskError', cause: { message: 'no page' } });
});
