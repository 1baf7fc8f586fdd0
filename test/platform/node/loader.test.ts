import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { compileFunction } from 'node:vm';
import { Worker } from 'node:worker_threads';
import {
  createPool,
  type PoolOptions,
  pullFrom,
  SpawnError,
  solveWith,
  spreadArgs,
  TaskTimeoutError,
  type WorkerSource,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { exposeSolver } from 'rearguard/worker';
import { lastValueFrom, toArray } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { detectSolver, isOwnCall, plainModule, type SolverSearch } from '../../../src/platform/node/detect-solver.js';
import { unwrapTransfer } from '../../../src/protocol/transfer.js';
import type { TaskContext } from '../../../src/solver/types.js';
import { type ForeignModule, foreignSolver } from '../../../src/threads-js/foreign-worker.js';
import { runCommand } from '../../support/command.js';
import { gate } from '../../support/gate.js';
import { folder } from '../../support/journaled.js';
import { fixture, latest } from '../../support/pools.js';
import { start, temporaryFolder } from '../../support/programs.js';
import { waitFor } from '../../support/wait-for.js';

describe('the loader', () => {
  const double = (n: number): number => n * 2;

  async function call(module: unknown, task: unknown, solver?: string, spread?: boolean): Promise<unknown> {
    const { solve } = foreignSolver((await plainModule(module)) as ForeignModule);
    return solve(task, { frame: { solver }, worker: { spread } } as unknown as TaskContext);
  }

  class Scale {
    readonly by = 2;
    double(n: number): number {
      return n * this.by;
    }
  }

  describe('the exports of a module', () => {
    const withThis = { by: 2, double: Scale.prototype.double };

    it.each([
      ['a default function', { default: double }, undefined],
      ['a promise of one', { default: Promise.resolve(double) }, undefined],
      ['compiled TypeScript', { default: { default: double } }, undefined],
      ['a promise in compiled TypeScript', { default: { default: Promise.resolve(double) } }, undefined],
      ['a named export', { double }, 'double'],
      ['a promise under a name', { double: Promise.resolve(double) }, 'double'],
      ['a method of module.exports', { default: withThis, double: withThis.double }, 'double'],
      ['a property of the function', { default: Object.assign(() => 0, { double }) }, 'double'],
      ['an instance', { default: new Scale() }, 'double'],
    ])('may be %s', async (_, module, solver) => {
      expect(await call(module, 4, solver)).toBe(8);
    });

    it('are not solvers if they are classes or values', async () => {
      expect(await plainModule({ Scale, default: new Map(), size: 3, 'module.exports': double })).toBeUndefined();
      await expect(call({ size: Promise.resolve(3) }, 1, 'size')).rejects.toThrow('"size" must be a function');
      await expect(call({ double }, 1, 'half')).rejects.toThrow('no solver "half"');
    });

    it('include the hooks of jest-worker', async () => {
      const [setup, teardown] = [vi.fn(), vi.fn()];
      const { hooks, solverNames } = foreignSolver(
        (await plainModule({ default: double, setup, teardown })) as ForeignModule,
      );
      hooks.setup?.('data');
      hooks.teardown?.();
      expect([setup.mock.calls, teardown.mock.calls, solverNames]).toEqual([
        [['data']],
        [[]],
        ['setup', 'teardown', ''],
      ]);
    });

    it('are not hooks if they lack their argument', async () => {
      const [setup, teardown] = [vi.fn((_config) => undefined), vi.fn()];
      const { hooks } = foreignSolver((await plainModule({ setup, teardown })) as ForeignModule);
      hooks.setup?.(undefined);
      hooks.teardown?.();
      expect([setup.mock.calls, teardown.mock.calls]).toEqual([[], []]);
    });

    it('receive several arguments with spreadArgs', async () => {
      expect(await call({ default: Math.max }, [1, 3, 2], undefined, true)).toBe(3);
      await expect(call({ default: Math.max }, 'ab', undefined, true)).rejects.toThrow(
        'an array of arguments: got a string',
      );
    });

    it.each(['Piscina', 'Tinypool'])('may return what %s.move does', async (pool) => {
      const value = new ArrayBuffer(1);
      const moved = { [Symbol.for(`${pool}.transferable`)]: value, [Symbol.for(`${pool}.valueOf`)]: value };
      expect(unwrapTransfer(await call({ default: async () => moved }, 0))).toMatchObject({ value, list: [value] });
    });
  });

  it('attributes a call to the worker file, unless it comes from the top level of another module', () => {
    const file = new URL(import.meta.url);
    const from = (filename: string) => compileFunction('return call()', ['call'], { filename })(() => isOwnCall(file));
    expect([from(fileURLToPath(file)), from(process.execPath), isOwnCall(file)]).toEqual([true, false, true]);
  });

  describe('solver detection', () => {
    const begin = (): void => undefined;
    const watched: ForeignModule = { named: new Map() };

    /** Loads a module that has something pending. `waits` resolves when the search has no answer at once. */
    function search(module: object, { offers = false, canExpose = false } = {}) {
      const file = {
        offer: (_: () => void, _isOwn: boolean) => {},
        found: (_: ForeignModule) => {},
        idle: (_isIdle = true) => {},
        warn: vi.fn(),
        timeout: 0,
      };
      let waiting: (check: () => void) => void = () => undefined;
      const waits = new Promise<() => void>((resolve) => {
        waiting = resolve;
      });
      const parts: SolverSearch = {
        canExpose: () => canExpose,
        isListening: () => false,
        hasMainGuard: () => false,
        isOwnCall: () => true,
        watch: (found) => Object.assign(file, { found }),
        async load(offer) {
          file.offer = offer;
          if (offers) offer(begin, false);
          return module;
        },
        functionsOf: plainModule,
        idle: (timeout) =>
          new Promise((resolve) => {
            const idle = (isIdle = true): void => resolve(isIdle);
            Object.assign(file, { idle, timeout });
            waiting(idle);
          }),
        later: waiting,
        warn: file.warn,
      };
      return { file, waits, solver: detectSolver(parts) };
    }

    it('uses the solver of an imported worker file, unless there is a default export', async () => {
      expect(await search({ double }, { offers: true }).solver).toBe(begin);
      const { file, waits, solver } = search({ default: double }, { offers: true });
      await waits;
      file.idle();
      expect(await solver).toHaveProperty('main', expect.any(Function));
    });

    it('uses the exports, unless a callback calls exposeSolver first', async () => {
      const [plain, late] = [search({ double }), search({ default: double })];
      await Promise.all([plain.waits, late.waits]);
      plain.file.idle();
      late.file.offer(begin, true);
      expect([await plain.solver, await late.solver]).toEqual([
        expect.objectContaining({ named: expect.any(Map) }),
        begin,
      ]);
    });

    it('waits longer if the file has imported expose', async () => {
      const { file, waits, solver } = search({ default: double }, { canExpose: true });
      await waits;
      file.found(watched);
      expect([await solver, file.timeout]).toEqual([watched, 5_000]);
    });

    it.each([
      { canExpose: true, isIdle: false, warnings: [['timeout']] },
      { canExpose: true, isIdle: true, warnings: [] },
      { canExpose: false, isIdle: false, warnings: [] },
    ])('warns only after the long wait: %j', async ({ canExpose, isIdle, warnings }) => {
      const { file, waits, solver } = search({ double }, { canExpose });
      await waits;
      file.idle(isIdle);
      await solver;
      expect(file.warn.mock.calls).toEqual(warnings);
    });

    it('rejects a solver that is exposed once the exports are in use', async () => {
      const { file, waits, solver } = search({ double });
      await waits;
      file.idle();
      await solver;
      expect(() => file.found(watched)).toThrow('too late');
      expect(() => file.offer(begin, true)).toThrow('too late');
    });

    it('warns only while no solver has been found', async () => {
      const { file, waits } = search({});
      const check = await waits;
      check();
      file.offer(begin, true);
      check();
      expect(file.warn).toHaveBeenCalledOnce();
    });
  });
});

describe('loading a worker', () => {
  function open(worker: URL | (() => Worker), options: PoolOptions = {}) {
    const pool = createPool<unknown, unknown>(worker, { size: 1, ...options });
    onTestFinished(() => pool.terminate().catch(() => undefined));
    return pool;
  }

  describe.each(['thread', 'process'] as const)('a worker in a %s', (isolation) => {
    it('can read workerData while its file loads', async () => {
      expect(await open(fixture('loader/worker-data.mjs'), { isolation, workerData: { factor: 2 } }).run(21)).toBe(42);
    });

    it('reports that its path is a directory', async () => {
      const worker = fixture('typescript');
      await expect(open(worker, { isolation }).run(1)).rejects.toMatchObject({
        name: 'SpawnError',
        message: `Worker file not found: ${fileURLToPath(worker)} is a directory without an index.js`,
      });
    });

    it('reports the path of a missing file', async () => {
      const worker = fixture('no-such.worker.mjs');
      await expect(open(worker, { isolation }).run(1)).rejects.toMatchObject({
        name: 'SpawnError',
        message: `Worker file not found: ${fileURLToPath(worker)}`,
      });
    });
  });

  it('finds the index file of a directory', async () => {
    const directory = folder();
    writeFileSync(join(directory, 'index.js'), 'module.exports = (n) => 2 * n;');
    expect(await open(pathToFileURL(directory)).run(21)).toBe(42);
  });

  it('finds the TypeScript source for a .js URL, and compiles it under Vitest', async () => {
    expect(await open(fixture('typescript/double.worker.js')).run(21)).toBe(42);
  });

  it('starts threads from a program that is given with --input-type', async () => {
    const program = `import { createPool } from 'rearguard';
    console.log(await createPool(new URL('${fixture('plain.worker.mjs')}'), { size: 1 }).run(4));`;
    expect(await start('node', ['--input-type=module', '--eval', program]).ended).toMatchObject({ stdout: '5\n' });
  });

  it('accepts Transfer of threads.js as the result of a solver', async () => {
    const pool = open(fixture('threads-js/transfer.worker.mjs'));
    expect(await pool.run('take')).toHaveProperty('byteLength', 2 ** 18);
    expect(await pool.run('measure')).toBe(0);
  });

  it('rejects workerData that cannot reach the threads.js worker of a factory', async () => {
    const pool = open(() => new Worker(fixture('threads-js/late.worker.cjs')), { workerData: 1 });
    await expect(pool.run(1)).rejects.toThrow('pass it to new Worker() instead');
  });
});

describe('plain modules', () => {
  const plain = fixture('loader/plain-module.mjs');
  const own = fixture('plain.worker.mjs');
  const RUNTIME = new URL('../../../dist/node/worker.js', import.meta.url);
  /** A test would time out if it had to wait for these. */
  const POLLING = { stopTimeout: 600_000, gracePeriod: 600_000 };

  function file(name: string, text: string): URL {
    const path = join(temporaryFolder(), name);
    writeFileSync(path, text);
    return pathToFileURL(path);
  }

  function open<T>(worker: WorkerSource<T, unknown>, options: PoolOptions = {}) {
    const pool = createPool(worker, { size: 1, ...POLLING, ...options });
    onTestFinished(() => pool.terminate().catch(() => undefined));
    return pool;
  }

  describe.each(['thread', 'process'] as const)('a plain module in a %s', (isolation) => {
    const cells = () => gate(isolation === 'process' ? isolation : undefined);

    it('receives one argument, provides named solvers, and is terminated when its task is aborted', async () => {
      const pool = open(plain, { isolation, concurrencyPerWorker: 2 });
      expect(await pool.run([1, 2])).toEqual([[1, 2]]);
      await expect(pool.solver('spun').run(1)).rejects.toThrow('one of fill, spin, waitOnce: got "spun"');
      const [waits, spins, controller] = [cells(), cells(), new AbortController()];
      const other = pool.solver('waitOnce').run(waits.cells, { maxCrashes: 1 });
      await waits.arrived(1);
      const aborted = pool.solver('spin').run(spins.cells, { signal: controller.signal });
      await spins.arrived(1);
      controller.abort('enough');
      await expect(aborted).rejects.toBe('enough');
      expect(await other).toBe('again');
      await pool.close();
      expect(latest(pool.status$)).toMatchObject({ retried: 0, failed: 0 });
    });

    it('is run as the main module if it does nothing otherwise', async () => {
      const worker = file('a.cjs', `if (require.main === module) import('${own}');`);
      expect(await open(worker, { isolation }).run(4)).toBe(5);
    });

    it('reaches startTimeout if a top-level await never settles', async () => {
      const worker = file('a.mjs', 'await new Promise(() => {});');
      await expect(open(worker, { isolation, startTimeout: 200 }).run(4)).rejects.toThrow('stuck in a top-level await');
    });

    it.each([
      ['a top-level await', 'await wait; export default (n) => n + 1;'],
      ['a promise of its function', 'export default wait.then(() => (n) => n + 1);'],
    ])('may wait in %s for something that leaves the event loop empty', async (_, rest) => {
      const wait = 'const wait = Atomics.waitAsync(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100).value;';
      expect(await open(file('a.mjs', wait + rest), { isolation }).run(4)).toBe(5);
    });

    it('gives a warning if it provides no solver and keeps the event loop alive', async () => {
      const worker = file('idle.mjs', 'setInterval(() => {}, 1000);');
      const warnings: Error[] = [];
      const onWarning = (warning: Error): number => warnings.push(warning);
      process.on('warning', onWarning);
      onTestFinished(() => void process.off('warning', onWarning));
      open(worker, { isolation, stopTimeout: 1 });
      await waitFor(() =>
        expect(warnings.map(String).join()).toContain(`${worker} has loaded, but it exports no function`),
      );
    });
  });

  it.concurrent.for([
    ['at once', "parentPort.on('message', () => {});"],
    ['late', 'setTimeout(() => (parentPort.onmessage = () => {}), 1000);'],
    ['and swallows errors', "parentPort.on('message', () => {}); process.on('uncaughtException', () => {});"],
  ])('fails to start if a file without a solver listens on parentPort %s', async ([, text], { expect }) => {
    const source = `import { parentPort } from 'node:worker_threads'; ${text}`;
    const pool = createPool(new URL(`data:text/javascript,${source}`), { size: 1 });
    await expect(pool.run(1)).rejects.toThrow(/listens on parentPort.*export its functions/);
    await pool.terminate().catch(() => undefined);
  });

  it.concurrent.for([
    ['silent-scheduler', 'exposes-nothing.worker.mjs has called neither exposeSolver nor exposeScheduler'],
    ['factory', 'of a factory has called neither exposeSolver nor exposeScheduler'],
  ] as const)('says what a start waits for, before startTimeout: %s', async ([kind, warning], { expect }) => {
    const program = fileURLToPath(fixture('startup/first-warning.mjs'));
    expect((await promisify(execFile)(process.execPath, [program, kind])).stdout).toContain(warning);
  });

  it('explains why the worker of a factory ends in a top-level await', async () => {
    const pool = open(() => new Worker(fixture('startup/stuck.worker.mjs'), { stderr: true }));
    await expect(pool.run(1)).rejects.toThrow(/top-level await.*pass the URL/);
  });

  it('says what to do with a file that expects parentPort in a process', async () => {
    const worker = file('a.cjs', "require('node:worker_threads').parentPort.on('message', () => {});");
    await expect(open(worker, { isolation: 'process' }).run(1)).rejects.toThrow('export its functions');
  });

  it('warns if it uses the exports of a file whose call of exposeSolver is guarded', async () => {
    const source = `import { exposeSolver } from '${RUNTIME}';
    export default (n) => n;
    if (import.meta.main) exposeSolver((n) => n + 1);`;
    const warned = once(process, 'warning');
    await open(file('a.mjs', source)).run(4);
    expect(String(await warned)).toContain('The file is not the main module');
  });

  it('does not wait for a plain function at a timeout or at terminate', async () => {
    const pool = open(plain);
    await expect(pool.solver('spin').run(gate().cells, { timeout: 5 })).rejects.toBeInstanceOf(TaskTimeoutError);
    const spins = gate();
    const call = pool
      .solver('spin')
      .run(spins.cells)
      .catch(() => 'cancelled');
    await spins.arrived(1);
    await pool.terminate();
    expect(await call).toBe('cancelled');
  });

  it('accepts Piscina.move: a call transfers the value, and a stream copies it', async () => {
    const move = (bytes: Uint8Array) => ({
      [Symbol.for('Piscina.transferable')]: bytes.buffer,
      [Symbol.for('Piscina.valueOf')]: bytes,
    });
    const pool = open(plain);
    const bytes = new Uint8Array(2 ** 18);
    const [copied] = (await lastValueFrom(
      pullFrom([move(bytes)]).pipe(solveWith(pool.solver('fill'), { ordered: true }), toArray<unknown>()),
    )) as Uint8Array[];
    expect([copied?.at(-1), bytes.at(-1)]).toEqual([7, 0]);
    const moved = (await pool.solver('fill').run(move(bytes))) as Uint8Array;
    expect([moved.at(-1), bytes.length]).toEqual([7, 0]);
  });

  it.each([
    ['is also a command', 'a.cjs', 'module.exports = (n) => n + 1; if (require.main === module) process.exit(9);'],
    [
      'imports a worker file',
      'a.mjs',
      `import one from '${own}'; export default async (n) => one.solve(n / 2) * 2 - 1;`,
    ],
    [
      'calls exposeSolver late',
      'a.mjs',
      `import { exposeSolver } from '${RUNTIME}'; export default () => 0; setTimeout(() => exposeSolver((n) => n + 1), 20);`,
    ],
  ])('runs a file that %s', async (_, name, text) => {
    expect(await open(file(name, text)).run(4)).toBe(5);
  });

  it.each([
    ['at once', 'a.mjs', "import { serve } from './serve.mjs'; export default serve((n) => n);"],
    ['late', 'a.mjs', "import { serve } from './serve.mjs'; export default () => 0; setTimeout(serve, 300, (n) => n);"],
  ])('ignores the default export if a helper calls exposeSolver %s', async (_, name, text) => {
    const worker = file(name, text);
    const serve = 'export const serve = (solve) => (exposeSolver((n) => solve(n) + 1), solve);';
    writeFileSync(new URL('serve.mjs', worker), `import { exposeSolver } from '${RUNTIME}';\n${serve}`);
    expect(await open(worker).run(4)).toBe(5);
  });

  it('transfers nothing to a worker that is about to be terminated', async () => {
    const pool = open(plain, { concurrencyPerWorker: 2 });
    const [spins, controller, bytes] = [gate(), new AbortController(), new Uint8Array(2 ** 18)];
    pool
      .solver('spin')
      .run(spins.cells, { signal: controller.signal })
      .catch(() => undefined);
    await spins.arrived(1);
    controller.abort();
    expect(await pool.solver('fill').run(bytes, { transferList: [bytes.buffer] })).toHaveLength(2 ** 18);
  });

  it('does not call the beforeExit listeners of a file during startup', async () => {
    const text = 'let ends = 0; process.on("beforeExit", () => ends++); export const count = () => ends;';
    expect(
      await open(new URL(`data:text/javascript,${text}`))
        .solver('count')
        .run(0),
    ).toBe(0);
  });

  it('fails to start if the default export is a promise that rejects', async () => {
    const pool = open(file('a.mjs', 'export default Promise.reject(new Error("no model"));'));
    await expect(pool.run(1)).rejects.toMatchObject({ name: 'SpawnError', cause: { message: 'no model' } });
  });

  describe('spreadArgs', () => {
    it('works in the CLI, where a non-array task fails', async () => {
      const args = ['run', fileURLToPath(plain), '--spread', '--size', '1'];
      const { code, stdout, stderr } = await runCommand(args, '[1,2]\n3\n');
      expect({ code, stdout }).toEqual({ code: 1, stdout: '[1,2]\n' });
      expect(stderr).toContain('with spreadArgs, a task must be an array of arguments: got a number');
    });

    it('works for a function on this thread', async () => {
      const worker = inlineWorker<unknown, unknown>((...args: unknown[]) => args);
      const pool = createPool(spreadArgs(worker), { size: 1 });
      expect(await pool.run([1, 2, 3])).toEqual([1, 2, 3]);
      await pool.close();
    });

    it('is rejected by a worker that calls exposeSolver', async () => {
      expect(() => createPool(spreadArgs(exposeSolver(String)))).toThrow('spreadArgs must be omitted');
      const error = await open(spreadArgs(own))
        .run([1])
        .catch((thrown: unknown) => thrown);
      expect(error).toBeInstanceOf(SpawnError);
      expect(String(error)).toContain('spreadArgs must be omitted');
    });
  });
});
