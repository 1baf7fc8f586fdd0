import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { createPool, type LogLine, workerPool } from 'rearguard';
import { describe, expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/footprint.js';
import { gate } from '../support/gate.js';
import { all, anyWorker, closed, open, until } from '../support/pools.js';
import { iterateOn } from '../support/solve-on.js';

expectNothingLeftBehind();

const texts = (lines: readonly LogLine[], taskId?: number): string[] =>
  lines.filter((line) => line.taskId === taskId).map(({ text }) => text);

/** Opens a pool and collects what its workers print. */
function listening(options = {}) {
  const pool = open({ size: 1, logs: 'capture', ...options });
  const lines: LogLine[] = [];
  const ended = pool.logs$.forEach((line) => void lines.push(line));
  return { pool, lines, ended };
}

describe('what a worker prints from its start to its end', () => {
  const file = fileURLToPath(new URL('../fixtures/prints.mjs', import.meta.url));
  const run = async (...args: string[]) => {
    const { stdout, stderr } = await promisify(execFile)('node', [file, ...args]);
    const [printed, lines = ''] = stdout.split('lines: ');
    return { printed: [printed, stderr], lines: JSON.parse(lines) as [string, string, number | null][] };
  };

  describe.each(['url', 'factory'])('if the pool was given a %s', (kind) => {
    it('appears on the terminal with inherit', async () => {
      const { printed, lines } = await run(kind, 'inherit');
      expect(printed[0]).toBe('loads\nsets up\nsolves task\ntears down, without a line break');
      expect(printed[1]).toMatch(/^loads, to stderr\n.*Warning: be careful/);
      expect(lines).toEqual([]);
    });

    it('appears nowhere with ignore', async () => {
      expect(await run(kind, 'ignore')).toEqual({ printed: ['', ''], lines: [] });
    });

    it('is in logs$ alone with capture', async () => {
      const { printed, lines } = await run(kind, 'capture');
      expect(printed).toEqual(['', '']);
      expect(lines.filter(([stream]) => stream === 'stdout')).toEqual([
        ['stdout', 'loads', null],
        ['stdout', 'sets up', null],
        ['stdout', 'solves task', 0],
        ['stdout', 'tears down, without a line break', null],
      ]);
      expect(lines.filter(([stream]) => stream === 'stderr').map(([, text]) => text)).toEqual([
        'loads, to stderr',
        expect.stringContaining('Warning: be careful'),
        expect.stringContaining('--trace-warnings'),
      ]);
    });
  });

  it.each(['capture', 'ignore'])('does not keep the process alive while the worker is idle, with %s', async (logs) => {
    expect((await run('url', logs, 'forget')).printed).toEqual(['', '']);
  });
});

it('each line says who printed it, where and when, and comes before the result of its task', async () => {
  const { pool, lines, ended } = listening();
  const before = Date.now();
  await pool.run({ do: 'print', lines: ['one\ntwo'] });
  expect(lines).toEqual([
    { workerId: 1, taskId: 0, stream: 'stdout', text: 'one', at: expect.any(Number) },
    { workerId: 1, taskId: 0, stream: 'stdout', text: 'two', at: expect.any(Number) },
  ]);
  for (const { at } of lines) expect(at).toBeGreaterThanOrEqual(before);
  await pool.run({ do: 'print', text: 'three', to: 'stderr' });
  expect(lines[2]).toMatchObject({ taskId: 1, stream: 'stderr', text: 'three' });
  await closed(pool);
  await ended;
});

describe('with several tasks at a time in a worker, a line names its own task', () => {
  it('after an await', async () => {
    const { pool, lines } = listening({ concurrencyPerWorker: 2 });
    const held = gate();
    const calls = ['a', 'b'].map((name) => pool.run({ do: 'printAround', gate: held.cells, name }));
    await held.arrived(2);
    held.open();
    await Promise.all(calls);
    expect([texts(lines, 0), texts(lines, 1)]).toEqual([
      ['a begins', 'a ends'],
      ['b begins', 'b ends'],
    ]);
    await closed(pool);
  });

  it('in a generator that has waited for its consumer', async () => {
    const { pool, lines } = listening({ concurrencyPerWorker: 2 });
    const tasks = ['a', 'b'].map((name) => ({ do: 'printEach', count: 50, name }));
    for await (const _ of iterateOn(pool, tasks, { resultCapacity: 2 }));
    expect([texts(lines, 0), texts(lines, 1)]).toEqual(
      ['a', 'b'].map((name) => Array.from({ length: 50 }, (_, i) => `${name} ${i + 1}`)),
    );
    await closed(pool);
  });

  it('in a listener of its signal', async () => {
    const { pool, lines } = listening({ concurrencyPerWorker: 2 });
    const held = gate();
    const stops = new AbortController();
    const calls = [{}, stops].map((options) => pool.run({ do: 'printWhenAborted', gate: held.cells }, options));
    await held.arrived(2);
    const printed = until(pool.logs$, ({ text }) => text === 'gives up');
    stops.abort();
    await expect(calls[1]).rejects.toThrow('aborted');
    expect(await printed).toMatchObject({ taskId: 1 });
    const other = expect(calls[0]).rejects.toThrow('terminated');
    await pool.terminate();
    await other;
    expect(lines.map(({ taskId }) => taskId)).toEqual([1, 0]);
  });

  it('and those of a hook name none', async () => {
    const teardown = { do: 'print', lines: ['tears down'] };
    const { pool, lines } = listening({ concurrencyPerWorker: 2, workerData: { teardown } });
    await Promise.all([pool.run({ do: 'later' }), pool.run({ do: 'later' })]);
    await closed(pool);
    expect(texts(lines)).toEqual(['tears down']);
  });
});

it('logs$ completes with the pool, whoever listens and whatever the option', async () => {
  const pool = createPool(anyWorker, { size: 1 });
  const during = all(pool.logs$);
  await pool.run({ do: 'echo' });
  await pool.close();
  expect(await during).toEqual([]);
  expect(await all(pool.logs$)).toEqual([]);
});

it('logs$ of a mission goes on from run to run', async () => {
  const lines: string[] = [];
  const results$ = workerPool({
    scheduler: [{ do: 'print', lines: ['hello'] }],
    worker: anyWorker,
    size: 1,
    logs: 'capture',
  });
  const subscription = results$.logs$.subscribe(({ text }) => lines.push(text));
  await all(results$);
  await all(results$);
  expect(lines).toEqual(['hello', 'hello']);
  expect(subscription.closed).toBe(false);
  subscription.unsubscribe();
});

describe.each(['thread', 'process'])('the inherited output of a %s', (isolation) => {
  const file = fileURLToPath(new URL('../fixtures/output-order.mjs', import.meta.url));

  it.each(['result', 'error', 'partial'])('is written before the %s is delivered', async (ending) => {
    const printed = await promisify(execFile)('node', [file, isolation, ending], { maxBuffer: 2 ** 22 });
    for (const text of [printed.stdout, printed.stderr]) expect(text.split('\n').indexOf('delivered')).toBe(3000);
  });
});
