import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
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
import { describe, expect, it, onTestFinished } from 'vitest';
import { runCommand } from '../../support/command.js';
import { gate } from '../../support/gate.js';
import { fixture, latest } from '../../support/pools.js';
import { temporaryFolder } from '../../support/programs.js';
import { waitFor } from '../../support/wait-for.js';

const plain = fixture('plain-module.mjs');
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

  it('fails to start if a top-level await can never settle', async () => {
    const worker = file('a.mjs', `import '${own}'; await new Promise(() => {});`);
    await expect(open(worker, { isolation }).run(4)).rejects.toThrow('a top-level await never settled');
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
  ['imports a worker file', 'a.mjs', `import one from '${own}'; export default async (n) => one.solve(n / 2) * 2 - 1;`],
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
    expect(stderr).toContain('with spreadArgs, a task must be an array of arguments: got 3');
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
