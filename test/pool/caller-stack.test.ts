import { createPool, type Pool, RearguardError, TaskError } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { mayRecordStack } from '../../src/pool/calls.js';
import { fixture } from '../support/pools.js';
import { solveAll } from '../support/solve-on.js';

const worker = inlineWorker((task: string, { signal }) => {
  if (task === 'throw') throw new RangeError('costs $& more');
  return task === 'wait' ? new Promise((resolve) => signal.addEventListener('abort', resolve)) : task;
});

type AnyPool = Pool<string, unknown>;

function closing<P extends Pick<AnyPool, 'terminate'>>(pool: P): P {
  onTestFinished(() => pool.terminate());
  return pool;
}

const open = (options = {}): AnyPool => closing(createPool(worker, { size: 1, ...options }));

const errorOf = (call: Promise<unknown>): Promise<Error> =>
  call.then(
    () => expect.unreachable(),
    (error) => error,
  );

let shifts = 0;

/** Advances the date to the start of a new second in which the given number of calls has already been made. */
function afterCalls(count: number): void {
  const { now } = Date;
  const shift = ++shifts * 1e6 - (now() % 1_000);
  const date = vi.spyOn(Date, 'now').mockImplementation(() => now() + shift);
  onTestFinished(() => date.mockRestore());
  for (let i = 0; i < count; i++) mayRecordStack();
}

const closed = (): AnyPool => {
  const pool = open();
  void pool.close();
  return pool;
};

const full = (): AnyPool => {
  const pool = open({ maxQueue: 0 });
  pool.run('wait').catch(() => undefined);
  return pool;
};

const CALLS: [string, string, () => Promise<unknown>][] = [
  ['TaskError', 'run', () => open().run('throw')],
  ['TaskError', 'run with a signal', () => open().run('throw', { signal: new AbortController().signal })],
  ['TaskError', 'run with retries', () => open().run('throw', { retry: { count: 1, delay: 0 } })],
  [
    'TaskError',
    'call',
    () =>
      closing(createPool(inlineWorker({ parse: (text: string) => JSON.parse(text) })))
        .solver('parse')
        .run(''),
  ],
  ['TaskTimeoutError', 'run', () => open().run('wait', { timeout: 1 })],
  ['QueueFullError', 'run', () => full().run('')],
  ['PoolClosedError', 'run', () => closed().run('')],
  ['OptionError', 'run', () => open().run('', { retry: { count: -2 } })],
];

describe.each([
  ['a call', 0],
  ['one of thousands of calls in a second', 1_000],
])('the error of %s', (_, count) => {
  it.each(CALLS)('has the awaiting caller in its stack: %s of %s', async (name, _method, call) => {
    afterCalls(count);
    async function checkout(): Promise<void> {
      await call();
    }
    const error = await errorOf(checkout());
    expect(error.name).toBe(name);
    expect(error.stack).toContain(`: ${error.message}\n`);
    expect(error.stack).toMatch(/at (async )?checkout /);
  });

  it('preserves the stack of a reason that the application supplied', async () => {
    afterCalls(count);
    const pool = open();
    const reasons = [new RearguardError('of a signal'), new Error('of terminate')];
    const stacks = reasons.map(({ stack }) => stack);
    const calls = [pool.run('', { signal: AbortSignal.abort(reasons[0]) }), pool.run('wait')].map(errorOf);
    await pool.terminate(reasons[1]);
    expect((await Promise.all(calls)).map(({ stack }) => stack)).toEqual(stacks);
  });

  it('has reached the caller by the time the pool is idle', async () => {
    afterCalls(count);
    const pool = open();
    let observed: unknown;
    pool.run('throw').catch((error) => {
      observed = error;
    });
    await pool.onIdle();
    expect(observed).toBeInstanceOf(TaskError);
  });
});

it('names callers that do not await, each in the error of its own call', async () => {
  afterCalls(0);
  const pool = open();
  const checkout = (): Promise<unknown> => pool.run('throw');
  const refund = (): Promise<unknown> => pool.run('throw');
  const [first, second] = await Promise.all([errorOf(checkout()), errorOf(refund())]);
  expect(first.stack?.split('\n')[2]).toContain('at checkout ');
  expect(second.stack?.split('\n')[2]).toContain('at refund ');
});

it('keeps the first caller in an error that is passed on to another call', async () => {
  afterCalls(0);
  const pool = open();
  const checkout = (): Promise<unknown> => pool.run('throw');
  const error = await errorOf(solveAll(pool, [''], { processResult: checkout }));
  expect(error.stack).toContain('at checkout ');
});

it.each([
  ['WorkerLostError', 'any.worker.mjs'],
  ['SpawnError', 'throws-at-start.worker.mjs'],
])('names the caller in a %s', async (name, file) => {
  afterCalls(0);
  const pool = closing(createPool<object, unknown>(fixture(file), { size: 1 }));
  const checkout = (): Promise<unknown> => pool.run({ do: 'exit', code: 3 }, { maxCrashes: 1 });
  expect(await errorOf(checkout())).toMatchObject({ name, stack: expect.stringContaining('at checkout ') });
});
