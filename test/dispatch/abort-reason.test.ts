// The reason for an abort is often the error of another task, so a worker gets only part of it.
import { inspect } from 'node:util';
import { createPool, type Pool, TaskError } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { TaskContext } from 'rearguard/worker';
import { describe, expect, it, onTestFinished } from 'vitest';
import { all, typedFixture } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

describe.each(['thread', 'process'] as const)('a task that is aborted in a %s', (isolation) => {
  function open(): Pool<object, unknown> {
    const worker = typedFixture<object, unknown>('dispatch/abort-reason.worker.mjs');
    const pool = createPool(worker, { isolation, size: 1, concurrencyPerWorker: 2 });
    onTestFinished(() => pool.terminate());
    return pool;
  }

  it('learns why its neighbour has failed, but nothing of that task', async () => {
    const pool = open();
    const failing = { do: 'throw', token: 'secret', bytes: Buffer.from('secret') };
    await expect(all(solveOn(pool, [{ do: 'wait' }, failing]))).rejects.toMatchObject({ task: failing });
    const reason = await pool.run({ do: 'describeReason' });
    expect(reason).toMatch(/TaskError: .*failed: Error: refused.*REARGUARD_TASK_ERROR/s);
    expect(reason).not.toMatch(/secret|Buffer|Uint8Array/);
  });

  it('rejects its call even if the reason cannot be examined', async () => {
    const reason = new Proxy({}, { getPrototypeOf: () => expect.unreachable() });
    const controller = new AbortController();
    const call = open().run({ do: 'wait' }, { signal: controller.signal });
    controller.abort(reason);
    expect(await call.catch((thrown: unknown) => thrown === reason)).toBe(true);
  });

  it('leaves the pool working if the reason holds what its worker cannot receive', async () => {
    const pool = open();
    const reason = { status: 500, body: new Blob(['down']), memory: new SharedArrayBuffer(4) };
    const processResult = () => Promise.reject(reason);
    await expect(all(solveOn(pool, [{ do: 'wait' }, { do: 'nothing' }], { processResult }))).rejects.toBe(reason);
    expect(await pool.run({ do: 'describeReason' })).toBe('{ status: 500 }');
  });
});

describe.each(['signal', 'terminate'] as const)('a reason that is given to %s', (way) => {
  async function received(reason: unknown): Promise<unknown> {
    let started: (signal: AbortSignal) => void;
    const signalInWorker = new Promise<AbortSignal>((resolve) => (started = resolve));
    const solve = (_task: number, { signal }: TaskContext) => {
      started(signal);
      return new Promise((resolve) => signal.addEventListener('abort', resolve));
    };
    const pool = createPool(inlineWorker(solve), { size: 1 });
    const controller = new AbortController();
    const call = pool.run(1, { signal: controller.signal }).catch((thrown: unknown) => thrown);
    const signal = await signalInWorker;
    if (way === 'signal') controller.abort(reason);
    await (way === 'signal' ? pool.close() : pool.terminate(reason));
    expect(await call).toBe(reason);
    return signal.reason;
  }

  it('keeps its class, name, message, stack and primitive properties', async () => {
    const primitives = { code: 'E_LATE', status: 504, isFinal: false, id: 7n, parent: null };
    const reason = Object.assign(new RangeError('too late', { cause: 'the deadline' }), primitives);
    const arrived = await received(reason);
    expect(arrived).toBeInstanceOf(RangeError);
    expect(arrived).toMatchObject({ message: 'too late', stack: reason.stack, cause: 'the deadline', ...primitives });
  });

  it('keeps the name and code of a DOMException', async () => {
    const arrived = await received(new DOMException('late', 'TimeoutError'));
    expect(arrived).toMatchObject({ name: 'TimeoutError', message: 'late', code: 23 });
  });

  it.each([
    ['the task of a TaskError, even a string', () => new TaskError('failed', 'secret', 1)],
    ['an error as its cause', () => new Error('failed', { cause: new Error('secret') })],
    ['the errors of an AggregateError', () => new AggregateError(['secret'], 'failed')],
    ['a property that is an object', () => Object.assign(new Error('failed'), { input: { token: 'secret' } })],
  ])('loses %s', async (_what, create) => {
    const arrived = await received(create());
    expect(arrived).toMatchObject({ message: 'failed' });
    expect(inspect(arrived, { showHidden: true, depth: null })).not.toContain('secret');
  });

  const inherited = { name: 'Closed', message: 'closed', stack: 'Closed: closed' };
  it.each([
    ['a string', 'enough', 'enough'],
    ['a plain object', { status: 500, request: { token: 'secret' }, retry() {} }, { status: 500 }],
    ['an object that inherits the properties of an error', Object.create(inherited), inherited],
    ['a Map', new Map([['token', 'secret']]), {}],
    ['a Buffer', Buffer.from('secret'), {}],
  ])('may be %s', async (_what, reason, expected) => {
    expect(await received(reason)).toEqual(expected);
  });
});
