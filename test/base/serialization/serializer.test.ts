import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { deserialize, serialize } from 'node:v8';
import { ObjectId } from 'bson';
import { Packr } from 'msgpackr';
import {
  createPool,
  type DeadLetter,
  fromThread,
  OptionError,
  type Pool,
  pullFrom,
  type Serializer,
  sharedPool,
  workerPool,
} from 'rearguard';
import { fileJournal, readJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { exposeScheduler, exposeSolver, type Solve, type SolverHooks } from 'rearguard/worker';
import { take } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { Fuse, Money, serializer } from '../../fixtures/serializer/serializer.mjs';
import { echoSolver } from '../../fixtures/serializer/solver.mjs';
import { all, fixture, latest } from '../../support/pools.js';
import { ROOT, start, temporaryFolder } from '../../support/programs.js';
import { solveAll, solveOn } from '../../support/solve-on.js';
import { useBatchesOf } from '../../support/stream-tuning.js';
import { warnings } from '../../support/warnings.js';

interface Echo {
  readonly way: string;
  readonly value?: unknown;
}

const file = fixture('serializer/echo.worker.mjs');
const inlineEcho = () => inlineWorker(...(echoSolver() as [Solve<Echo, unknown>, SolverHooks]));
const id = new ObjectId('0123456789abcdef01234567');
const order = (cents: number) => ({ id, prices: [new Money(cents)] });
/** Equality checks ignore private fields. */
const centsOf = (value: unknown): unknown => {
  const { id: its, prices } = Object(value);
  return prices ? its instanceof ObjectId && its.equals(id) && (prices[0] as Money).cents : value;
};
const json: Serializer = { encode: JSON.stringify, decode: JSON.parse };

describe.each(['thread', 'process', 'inline'] as const)('a serializer, by %s', (place) => {
  let pool: Pool<Echo, unknown>;
  beforeAll(() => {
    const options = { size: 1, serializer, workerData: order(1) } as const;
    pool = place === 'inline' ? createPool(inlineEcho(), options) : createPool(file, { ...options, isolation: place });
  });
  afterAll(async () => {
    await pool.close();
  });

  it('preserves class instances in tasks, results, child tasks and progress reports', async () => {
    const reports: unknown[] = [];
    const tasks = ['result', 'several', 'child', 'report'].map((way, at) => ({ way, value: order(10 + at) }));
    const results = await all(solveOn(pool, tasks, { ordered: true, onProgress: (value) => reports.push(value) }));
    expect(results.map(centsOf)).toEqual([10, 1, 11, 2, undefined, undefined, 12]);
    expect(reports.map(centsOf)).toEqual([13]);
  });

  it('preserves class instances in workerData and broadcasts', async () => {
    expect(() => pool.broadcast(new Fuse(0))).toThrow('the fuse has blown');
    pool.broadcast(order(2));
    expect(((await pool.run({ way: 'observed' })) as unknown[]).map(centsOf)).toEqual([1, 2]);
  });

  it('produces independent buffers that are copied or transferred', async () => {
    const tasks = [10, 10, 200_000].flatMap((size, fill) =>
      ['result', 'moved'].map((way) => ({ way, value: { bytes: Buffer.alloc(size, fill) } })),
    );
    const results = (await solveAll(pool, tasks)) as { bytes: Buffer }[];
    expect(results.map(({ bytes }, at) => tasks[at]?.value.bytes.equals(bytes))).not.toContain(false);
    expect(new Set(results.map(({ bytes }) => bytes.buffer)).size).toBe(6);
    const bytes = new Uint8Array(200_000).fill(7);
    const moved = await pool.run({ way: 'result', value: bytes }, { transferList: [bytes.buffer] });
    expect((moved as Uint8Array).at(-1)).toBe(7);
  });

  it.each(['result', 'several', 'child', 'report'])('fails only the task for which it throws: %s', async (way) => {
    const bad = [0, 1, 2, 3].map((left) => ({ way, value: new Fuse(left) }));
    const tasks = bad.flatMap((task) => [{ way: 'result', value: 'good' }, task]);
    const letters: DeadLetter<Echo>[] = [];
    const results = await all(solveOn(pool, tasks, { deadLetters: (each) => letters.push(each), onProgress: () => 0 }));
    expect(results.filter((result) => result !== 1)).toEqual(Array(4).fill('good'));
    expect(letters.map(({ task }) => bad.indexOf(task as never)).sort()).toEqual([0, 1, 2, 3]);
    for (const { error } of letters) expect(error.cause).toMatchObject({ message: 'the fuse has blown' });
    expect(latest(pool.status$).lostWorkers).toBe(0);
  });
});

describe('a scheduler in a thread', () => {
  const run = async (scheduler: ReturnType<typeof fromThread>, serializer?: Serializer) => {
    const [results, dropped]: [unknown[], unknown[]] = [[], []];
    const worker = inlineWorker((task: unknown) => (task as Money).cents, { serializer });
    const onDropped = (task: unknown) => void dropped.push((task as Money).cents);
    const error = await workerPool({ worker, scheduler: pullFrom(scheduler, { onDropped }), size: 1, serializer })
      .forEach((result) => void results.push(result))
      .catch((error: Error) => `${error.name}: ${error.cause ?? error.message}`);
    return { results, dropped, error };
  };

  it('emits class instances', async () => {
    expect(await run(fromThread(file, [1, 2]), serializer)).toEqual({ results: [1, 2], dropped: [] });
  });

  it.each([0, 1])('delivers the preceding tasks, then fails, if the serializer throws: %i', async (left) => {
    const tasks = [new Money(1), new Fuse(left), new Money(2)];
    const { results, dropped, error } = await run(fromThread(exposeScheduler(() => tasks, { serializer })), serializer);
    expect([results, error]).toEqual([[1], 'SourceError: RangeError: the fuse has blown']);
    expect([[], [2]]).toContainEqual(dropped);
  });

  it.each([
    [serializer, undefined],
    [undefined, serializer],
    [json, serializer],
  ])("emits no task if its serializer does not match the pool's: %#", async (ofPool, its) => {
    const scheduler = fromThread(exposeScheduler(() => [new Money(1)], { serializer: its }));
    const error = 'OptionError: serializer must be the same in the pool and in exposeScheduler(tasks, { serializer })';
    expect(await run(scheduler, ofPool)).toEqual({ results: [], dropped: [], error });
  });
});

it('msgpackr loses a port, as the guide says', () => {
  const { port1 } = new MessageChannel();
  expect(serializer.decode(serializer.encode(port1))).toEqual({});
  port1.close();
});

it('the command prints advice for a worker that has a serializer', async () => {
  const { ended } = start('node', [
    join(ROOT, 'dist/node/cli/rearguard.js'),
    'run',
    fileURLToPath(file),
    join(ROOT, 'LICENSE'),
    '--lines',
  ]);
  expect(await ended).toMatchObject({ code: 2, stderr: expect.stringContaining('remove it from the worker file') });
});

it('works for a plain module, without code generation', async () => {
  const main = fileURLToPath(fixture('serializer/main.mjs'));
  const { ended } = start('node', ['--disallow-code-generation-from-strings', main]);
  expect(await ended).toEqual({ code: 0, stdout: '2,4,6,8,10\n', stderr: '' });
});

it.each<[string, Serializer]>([
  ['text', json],
  ['bytes of node:v8', { encode: serialize, decode: deserialize }],
  ['plain data', { encode: (value) => [value], decode: ([value]: unknown[]) => value }],
])('can return %s, and is never called with undefined', async (_, serializer) => {
  await using pool = createPool(
    inlineWorker((task: unknown) => task, { serializer }),
    { size: 1, serializer },
  );
  const tasks = [{ a: [1] }, undefined, null, 0, ''];
  expect(await solveAll(pool, tasks)).toEqual(tasks);
});

describe.each(['encode', 'decode'] as const)('a promise from %s, only for some values', (method) => {
  it.each([
    ['resolves', (value: unknown) => Promise.resolve(value)],
    ['rejects', () => Promise.reject(new Error('not now'))],
  ])('fails only their tasks, if it %s', async (_, later) => {
    const sometimes = (value: unknown) => (String(value).length > 100 ? later(value) : json[method](value));
    const serializer = { ...json, [method]: sometimes };
    const worker = inlineWorker((task: string) => (task === 'grow' ? task.repeat(50) : task.length), { serializer });
    await using pool = createPool(worker, { size: 1, serializer });
    const errors: string[] = [];
    const tasks = ['a', 'long'.repeat(50), 'grow', 'bb'];
    expect(await all(solveOn(pool, tasks, { deadLetters: ({ error }) => errors.push(error.message) }))).toEqual([1, 2]);
    expect(errors).toEqual(Array(2).fill(expect.stringContaining('serializer must be synchronous')));
  });
});

describe('a buffer that the serializer reuses', () => {
  const scratch = Buffer.alloc(64);
  const text = (bytes: ArrayBufferLike) => JSON.parse(Buffer.from(bytes).toString());
  it.each<[string, unknown, Serializer['decode']]>([
    ['inside an object', { version: 1, scratch }, (data: { scratch: Buffer }) => text(data.scratch.buffer)],
    ['a DataView', new DataView(scratch.buffer), (data: DataView) => text(data.buffer)],
    ['an ArrayBuffer', scratch.buffer, text],
  ])('may be %s', async (_, data, decode) => {
    useBatchesOf(4);
    const serializer = { encode: (value: unknown) => scratch.fill(' ').write(JSON.stringify(value)) && data, decode };
    const worker = inlineWorker((task: number) => task, { serializer });
    await using pool = createPool(worker, { size: 1, serializer });
    const tasks = [...Array(12).keys()];
    expect(await solveAll(pool, tasks)).toEqual(tasks);
  });
});

it('values that it passes through can be transferred, and are checked', async () => {
  const serializer: Serializer = { encode: (value) => [value], decode: ([value]: unknown[]) => value };
  const worker = inlineWorker((port: unknown) => (port as { close(): void }).close(), { serializer });
  await using pool = createPool(worker, { size: 1, serializer });
  const { port1 } = new MessageChannel();
  await pool.run(port1, { transferList: [port1] });
  const warned = warnings();
  await pool.run(new Money(1)).catch(() => undefined);
  expect(warned.join()).toContain('task[0] is a Money');
});

it('msgpackr alters values as the guide describes', () => {
  const trip = (value: unknown, packr = serializer) => packr.decode(Buffer.from(packr.encode(value)));
  const ring: unknown[] = [{}];
  ring.push(ring[0]);
  expect(new Set(trip(ring)).size).toBe(2);
  ring.push(ring);
  expect(() => trip(ring)).toThrow(RangeError);
  expect(new Set(trip(ring, new Packr({ structuredClone: true }))).size).toBe(2);
  const changed = [new URL('http://a.test/'), String, Array(1), -0, '\ud800', JSON.parse('{"__proto__":1}')];
  expect(trip(changed)).toStrictEqual(['http://a.test/', undefined, [undefined], 0, '\ufffd', { __proto_: 1 }]);
  expect(trip(new Int32Array(new SharedArrayBuffer(4))).buffer).toBeInstanceOf(ArrayBuffer);
  expect(trip([Buffer.of(1), 'a'.repeat(9000)])[0].buffer.byteLength).toBeGreaterThan(9000);
  const kept = [new Set([1]), /a/g, new RangeError('no')];
  expect([trip(kept), trip(kept, new Packr()).every(Array.isArray)]).toEqual([kept, true]);
});

it('a shared pool is reused if its serializer is recreated', async () => {
  const open = () => sharedPool('packed', () => createPool(inlineEcho(), { size: 1, serializer: new Packr() }));
  await using pool = open();
  expect(open()).toBe(pool);
});

describe('mismatched serializers in the pool and the worker', () => {
  const unbound = { ...json, decode: TextDecoder.prototype.decode };
  const rejecting = { ...json, decode: () => Promise.reject(new Error('not now')) };
  const DIFFERS = 'serializer differs from that of the worker, or keeps state between values';
  it.each<[string, Serializer | undefined, Serializer | undefined, string]>([
    ['only the pool', serializer, undefined, 'write exposeSolver(solve, { serializer })'],
    ['only the worker', undefined, serializer, 'the worker has one, and the pool needs the same'],
    ['different serializers', serializer, json, DIFFERS],
    ['shared structures', new Packr({ structures: [] }), new Packr({ structures: [] }), DIFFERS],
    ['sequential', new Packr({ sequential: true }), new Packr({ sequential: true }), DIFFERS],
    ['state in the pool', new Packr({ structures: [] }), serializer, DIFFERS],
    ['state in the worker', serializer, new Packr({ structures: [] }), DIFFERS],
    ['a decode that throws', unbound, unbound, 'Its decode throws TypeError'],
    ['a decode that rejects', rejecting, rejecting, 'synchronous, stateless serializer'],
  ])('fail before any task: %s', async (_, ofPool, ofWorker, message) => {
    const solve = vi.fn((task: number) => task);
    const setup = vi.fn();
    const worker = inlineWorker(solve, { serializer: ofWorker, setup });
    const run = createPool(worker, { size: 1, serializer: ofPool, workerData: { a: 1 } }).run(1);
    await expect(run).rejects.toThrow(OptionError);
    await expect(run).rejects.toThrow(message);
    expect(solve).not.toHaveBeenCalled();
    for (const [data] of setup.mock.calls) expect(data).toEqual({ a: 1 });
  });

  it('rejects a serializer for a threads.js worker, and suggests registerSerializer', async () => {
    const worker = fixture('threads-js/money.worker.mjs');
    await expect(all(workerPool({ worker, scheduler: [1], size: 1, serializer }))).rejects.toThrow(
      'use registerSerializer, or exposeSolver',
    );
  });

  it('both sides reject an invalid serializer', () => {
    for (const encode of [async () => '', () => Promise.reject(new Error('not now'))])
      expect(() => createPool(file, { serializer: { ...json, encode }, workerData: 1 })).toThrow(
        'serializer must synchronously encode any plain data',
      );
    const wrong = { serialize, deserialize } as never;
    expect(() => createPool(file, { serializer: wrong })).toThrow('an object with the functions encode and decode');
    expect(() => exposeSolver(String, { serializer: wrong })).toThrow('an object with the functions encode and decode');
  });
});

describe('a journal', () => {
  const tasks = ['result', 'several', 'fail', 'child'].map((way, at) => ({ way, value: order(10 + at) }));
  const run = (path: string, more: object = {}) =>
    workerPool({
      worker: inlineEcho(),
      size: 1,
      serializer,
      scheduler: (from: number) => tasks.slice(from),
      journal: fileJournal(path, { replay: 'results' }),
      deadLetters: () => undefined,
      ...more,
    });

  it('restores class instances, and requires the same serializer', async () => {
    const path = join(temporaryFolder(), 'orders.jsonl');
    const first = (await all(run(path))).map(centsOf);
    const letters: unknown[] = [];
    const again = await all(run(path, { deadLetters: ({ task }: DeadLetter<Echo>) => letters.push(task.value) }));
    expect([first.toSorted(), again.map(centsOf).sort()]).toEqual(Array(2).fill([1, 10, 11, 13, 2, undefined]));
    expect(letters.map(centsOf)).toEqual([12]);

    const read = async (options?: { serializer: Serializer }) => {
      const cents: unknown[] = [];
      for await (const { task } of readJournal(path, options)) cents.push(centsOf((task as Echo).value));
      return cents.sort();
    };
    expect(await read({ serializer })).toEqual([10, 11, 12, 13, 13]);
    await expect(read()).rejects.toMatchObject({
      name: 'RearguardError',
      code: 'REARGUARD_ERROR',
      message: expect.stringContaining('use readJournal(path, { serializer })'),
    });
    await expect(read({ serializer: json })).rejects.toThrow('a different serializer');
    for (const other of [json, undefined]) {
      const worker = inlineWorker((task: Echo) => task, { serializer: other });
      await expect(all(run(path, { worker, serializer: other }))).rejects.toThrow('a different serializer');
    }
  });

  it('continues after a task that has failed because it cannot be decoded', async () => {
    const path = join(temporaryFolder(), 'orders.jsonl');
    const scheduler = (from: number) => [new Fuse(1), 7].map((value) => ({ way: 'result', value })).slice(from);
    await all(run(path, { scheduler }));
    const letters: DeadLetter<unknown>[] = [];
    expect(await all(run(path, { scheduler, deadLetters: (each: never) => letters.push(each) }))).toEqual([7]);
    expect(letters).toMatchObject([{ task: { way: 'result', value: new Fuse(1) } }]);
  });

  it('reports that the serializer cannot decode a stored result', async () => {
    const path = join(temporaryFolder(), 'orders.jsonl');
    const worker = inlineWorker(() => new Fuse(3), { serializer });
    await all(run(path, { worker }));
    await expect(all(run(path, { worker }))).rejects.toThrow('the serializer cannot decode a value in the journal');
  });

  it('preserves class instances in pending child tasks', async () => {
    const path = join(temporaryFolder(), 'orders.jsonl');
    const scheduler = (from: number) => tasks.slice(3 + from);
    const [solve] = echoSolver() as [Solve<Echo, unknown>];
    const untilAborted = (signal: AbortSignal) => new Promise((end) => signal.addEventListener('abort', end));
    const worker = inlineWorker<Echo, unknown>(
      (task, context) => (task.way === 'child' ? solve(task, context) : untilAborted(context.signal)),
      { serializer },
    );
    await all(run(path, { scheduler, worker }).pipe(take(1)));
    expect((await all(run(path, { scheduler }))).map(centsOf)).toEqual([undefined, 13]);
  });
});
