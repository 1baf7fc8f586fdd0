import { fileURLToPath } from 'node:url';
import { compileFunction } from 'node:vm';
import { describe, expect, it, vi } from 'vitest';
import { detectSolver, isOwnCall, plainModule, type SolverSearch } from '../../../src/platform/node/detect-solver.js';
import { unwrapTransfer } from '../../../src/protocol/transfer.js';
import type { TaskContext } from '../../../src/solver/types.js';
import { type ForeignModule, foreignSolver } from '../../../src/threads-js/foreign-worker.js';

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
    expect([setup.mock.calls, teardown.mock.calls, solverNames]).toEqual([[['data']], [[]], ['setup', 'teardown', '']]);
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
    await expect(call({ default: Math.max }, 'ab', undefined, true)).rejects.toThrow('an array of arguments: got "ab"');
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
