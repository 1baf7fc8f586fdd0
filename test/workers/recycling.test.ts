import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import {
  createPool,
  mapAsync,
  type Pool,
  type PoolOptions,
  type Quorum,
  solveWith,
  spreadArgs,
  type WorkerSource,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { interval, NEVER, take } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Recycle } from '../../src/options/types.js';
import { read } from '../fixtures/shared-cells.mjs';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { gate, sharedCells } from '../support/gate.js';
import { openInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { collect } from '../support/pipes.js';
import {
  all,
  closed,
  echoes,
  expectEnd,
  latest,
  open,
  type TestTask,
  typedFixture,
  until,
  workersIn,
} from '../support/pools.js';
import { start, temporaryFolder } from '../support/programs.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';
import { spyOnWarnings } from '../support/warnings.js';

expectNothingLeftBehind();

describe('recycling', () => {
  const activeWorkers = (quorum: Quorum): number[] => workersIn(quorum, 'idle', 'busy');
  const isRenewed = (quorum: Quorum): boolean => activeWorkers(quorum).filter((id) => id > 2).length === 2;
  const log = () => sharedCells(2);

  it('recycles by task count, with teardown and without affecting tasks', async () => {
    const cells = log();
    const pool = open({ size: 2, queueCapacity: 1, recycle: { maxTasks: 10 }, workerData: { log: cells } });
    await until(pool.quorum$, (quorum) => activeWorkers(quorum).length === 2);
    let given = 0;
    // Tasks are not distributed evenly, so the scheduler continues until both workers have done enough.
    function* actions(): Generator<TestTask> {
      for (; !isRenewed(latest(pool.quorum$)); given++) yield { do: 'busy', ms: 1 };
    }
    const outcomes = await all(outcomesOn(pool, actions));
    expect(outcomes).toHaveLength(given);
    for (const outcome of outcomes) expect(outcome).toMatchObject({ status: 'done', attempts: 1 });
    expect(await closed(pool)).toMatchObject({ done: given, retried: 0, lostWorkers: 0 });
    expect(read(cells, 0)).toBeGreaterThanOrEqual(4);
    expect(read(cells, 1)).toBe(read(cells, 0));
  });

  it('recycles by age while the pool is idle', async () => {
    const cells = log();
    const pool = open({ size: 1, recycle: { maxAge: 60 }, workerData: { log: cells } });
    await until(pool.quorum$, (quorum) => activeWorkers(quorum).length === 1);
    await until(pool.quorum$, (quorum) => activeWorkers(quorum).some((id) => id > 2));
    expect(await closed(pool)).toMatchObject({ lostWorkers: 0 });
    expect(read(cells, 1)).toBe(read(cells, 0));
  });

  it('recycles by heap size as soon as a result reports it', async () => {
    const pool = open({ size: 1, recycle: { maxHeapMb: 60 } });
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
    await until(pool.quorum$, (quorum) => activeWorkers(quorum).length === 1);
    // The worker checks its heap only now and then, so the loop keeps giving it tasks.
    for (let rounds = 0; activeWorkers(latest(pool.quorum$)).includes(1); rounds++) {
      await pool.run(rounds === 0 ? { do: 'hoard', mb: 80 } : { do: 'busy', ms: 10 });
    }
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 2 });
    expect(await closed(pool)).toMatchObject({ lostWorkers: 0, retried: 0 });
  });

  it('lets the old worker finish its tasks', async () => {
    const held = gate();
    const pool = open({ size: 1, concurrencyPerWorker: 2, recycle: { maxTasks: 2 } });
    const long = pool.run({ do: 'waitThere', gate: held.cells });
    await held.arrived(1);
    expect(await pool.run({ do: 'echo', value: 'first' })).toBe('first');
    const next = pool.run({ do: 'context' });
    expect(latest(pool.status$).workers).toHaveLength(1);
    held.open();
    expect(await next).toMatchObject({ workerId: 2 });
    expect(await long).toMatchObject({ workerId: 1, attempt: 1 });
    expect(await closed(pool)).toMatchObject({ done: 3, lostWorkers: 0 });
  });

  it('starts another replacement if the first one fails in setup', async () => {
    const workerData = { counter: sharedCells(1), setups: { 2: { do: 'throw', message: 'no connection' } } };
    const pool = open({ size: 1, recycle: { maxTasks: 15 }, workerData });
    expect(await all(solveOn(pool, echoes(20)))).toHaveLength(20);
    expect(await closed(pool)).toMatchObject({ done: 20, retried: 0, lostWorkers: 1 });
  });

  it('terminates an old worker that does not exit, without counting a crash', async () => {
    const workerData = { teardown: { do: 'spin' } };
    const pool = open({ size: 1, stopTimeout: 50, recycle: { maxTasks: 1 }, workerData });
    expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
    await until(pool.quorum$, ({ members }) => members.length === 1 && members[0]?.id === 'worker-2');
    await expect(pool.close()).rejects.toThrow('worker 1 did not finish teardown');
    expect(latest(pool.status$)).toMatchObject({ done: 1, lostWorkers: 0 });
  });

  it('replaces an old worker only once if it crashes while exiting', async () => {
    const workerData = { teardown: { do: 'exit', code: 3 } };
    const pool = open({ size: 1, recycle: { maxTasks: 1 }, workerData });
    expect(await pool.run({ do: 'echo', value: 1 })).toBe(1);
    await until(pool.quorum$, ({ members }) => members.length === 1 && members[0]?.id === 'worker-2');
    expect(latest(pool.status$).workers).toHaveLength(1);
    await pool.terminate();
  });
});

describe('the limits of recycling', () => {
  const contexts = (count: number): TestTask[] => Array.from({ length: count }, () => ({ do: 'context' }));

  /** Returns how many tasks each worker has run. */
  function shares(results: readonly unknown[]): number[] {
    const counts = new Map<number, number>();
    for (const { workerId } of results as { workerId: number }[]) counts.set(workerId, (counts.get(workerId) ?? 0) + 1);
    return [...counts.values()];
  }

  it('with maxTasks: 1 each task has a dedicated worker', async () => {
    const pool = openInline({ size: 2, recycle: { maxTasks: 1 } });
    const results = await Promise.all(contexts(4).map((action) => pool.run(action)));
    expect(shares(results)).toEqual(new Array(4).fill(1));
    expect(await closed(pool)).toMatchObject({ done: 4, retried: 0, lostWorkers: 0 });
  });

  it('attempts that fail count, too', async () => {
    const seen: number[] = [];
    const pool = openInline({ size: 1, recycle: { maxTasks: 1 } });
    const turns = [{ do: 'throw', message: 'not yet' }, { do: 'context' }];
    for (let i = 0; i < 2; i++) {
      const { workerId } = (await pool.run({ do: 'inTurn', turns }, { retry: 1 })) as { workerId: number };
      seen.push(workerId);
    }
    expect(seen).toEqual([2, 4]);
    expect(await closed(pool)).toMatchObject({ done: 2, retried: 2, lostWorkers: 0 });
  });

  it('a task that could not be sent does not count towards maxTasks', async () => {
    const pool = openInline({ size: 1, recycle: { maxTasks: 2 } });
    await expect(pool.run({ do: 'echo', value: () => undefined })).rejects.toMatchObject({ name: 'TaskError' });
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 2 });
    await closed(pool);
  });

  it('no more tasks run at a time than there are workers', async () => {
    const running = new Int32Array(new SharedArrayBuffer(8));
    const pool = open({ size: 2, recycle: { maxTasks: 1 } });
    const actions = Array.from({ length: 5 }, () => ({ do: 'counted', cells: running, ms: 20 }));
    const most = (await Promise.all(actions.map((action) => pool.run(action)))) as number[];
    expect(Math.max(...most)).toBeLessThanOrEqual(2);
    await closed(pool);
  });
});

describe('recycling a worker that holds a lock', () => {
  let folder: string;
  let warnings: string[];
  const onWarning = (warning: Error): void =>
    void (warning.name === 'RearguardWarning' && warnings.push(warning.message));

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'lock-'));
    warnings = [];
    process.on('warning', onWarning);
  });
  afterEach(() => {
    process.off('warning', onWarning);
    rmSync(folder, { recursive: true });
  });

  const locked = (recycle: Recycle): Pool<TestTask, unknown> =>
    createPool(typedFixture<TestTask, unknown>('workers/lock.worker.mjs'), {
      size: 1,
      recycle,
      workerData: join(folder, 'lock'),
    });

  const action: TestTask = { do: 'nothing' };

  it('recycling ends the old worker before the new one is started, so its lock is free', async () => {
    const pool = locked({ maxTasks: 2 });
    const workers = await Promise.all(Array.from({ length: 8 }, () => pool.run(action)));
    expect(workers).toEqual([1, 1, 2, 2, 3, 3, 4, 4]);
    await pool.close();
    expect(await expectEnd(pool)).toMatchObject({ done: 8, lostWorkers: 0 });
    expect(warnings).toEqual([]);
  });
});

/** Writes a worker file. `deploy` overwrites it. */
function deployed(source: string) {
  const url = pathToFileURL(join(temporaryFolder(), 'a.worker.mjs'));
  const deploy = (next: string): void => writeFileSync(url, next);
  deploy(source);
  return { url, deploy };
}

const pools: Pick<Pool<unknown, unknown>, 'terminate'>[] = [];
const terminatePools = () => Promise.all(pools.splice(0).map((pool) => pool.terminate()));

function poolOf<T, R>(worker: WorkerSource<T, R>, options: PoolOptions) {
  const pool = createPool(worker, options);
  pools.push(pool);
  return pool;
}

describe('recycleWorkers', () => {
  afterEach(terminatePools);
  const version = (n: number): string => `export default () => ${n};`;

  it.each(['thread', 'process'] as const)('loads new code and new solvers into each %s', async (isolation) => {
    const { url, deploy } = deployed('export const old = () => 1;');
    const pool = poolOf(url, { size: 2, isolation });
    await pool.waitUntilReady();
    deploy('export const old = () => 2; export const added = () => 3;');
    const recycled = pool.solver('old').recycleWorkers();
    await expect(pool.solver('added').run(0)).rejects.toMatchObject({ name: 'OptionError' });
    await recycled;
    const results = Promise.all([pool.solver('old').run(0), pool.solver('added').run(0)]);
    expect(workersIn(latest(pool.quorum$), 'idle', 'busy')).toEqual([3, 4]);
    expect(await results).toEqual([2, 3]);
  });

  it('waits for a running task, which runs once', async () => {
    const log: string[] = [];
    let finish = (): void => undefined;
    const finished = new Promise<void>((resolve) => (finish = resolve));
    const worker = inlineWorker(() => finished.then(() => log.push('task')), {
      setup: () => log.push('setup'),
      teardown: () => log.push('teardown'),
    });
    const pool = poolOf(worker, { size: 1 });
    await pool.waitUntilReady();
    const result = pool.run(0);
    const recycled = pool.recycleWorkers();
    finish();
    await Promise.all([result, recycled]);
    expect(log).toEqual(['setup', 'task', 'teardown', 'setup']);
  });

  it.each([
    ['other solvers', 'export const added = () => 2;'],
    ['one solver without a name', version(2)],
  ])('finishes a running task of a solver that is replaced by %s', async (_, next) => {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    // The task ends when the test closes the connection.
    const { url, deploy } = deployed(`import { connect } from 'node:net';
      export const old = (port) => new Promise((end) => connect(port, '127.0.0.1').resume().on('close', () => end(1)));`);
    const pool = poolOf(url, { size: 2 });
    await pool.waitUntilReady();
    const { port } = server.address() as AddressInfo;
    const running = pool.solver('old').run(port).catch(String);
    const [socket] = await once(server, 'connection');
    const idle = collect(solveOn(pool.solver('old'), NEVER));
    deploy(next);
    const recycled = pool.recycleWorkers();
    const later = await pool.solver('old').run(port).catch(String);
    socket.end();
    server.close();
    expect(await running).toBe(1);
    expect(later).toContain('this worker has no solver "old"');
    await recycled;
    // An open stream is not checked again, so it would outlast a deployment that is rolled back.
    expect(idle.ending).toBeUndefined();
  });

  it('replaces a worker that is starting, and gives it no task', async () => {
    const pool = open({ size: 1 });
    const recycled = [pool.recycleWorkers(), pool.recycleWorkers()];
    expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 2 });
    await Promise.all(recycled);
    await pool.close();
  });

  it('resolves in a paused pool, and in one without workers', async () => {
    const pool = open({ size: 1 });
    await pool.waitUntilReady();
    pool.pause();
    await pool.recycleWorkers();
    expect(workersIn(latest(pool.quorum$), 'idle')).toEqual([2]);
    await pool.close();
    await poolOf(deployed(version(1)).url, { size: { min: 0, max: 2 } }).recycleWorkers();
  });

  it('rejects if the new code cannot start, and recovers with the next call', async () => {
    spyOnWarnings();
    const { url, deploy } = deployed(version(1));
    const pool = poolOf(url, { size: 2 });
    await pool.waitUntilReady();
    deploy('throw new Error("broken");');
    await expect(pool.recycleWorkers()).rejects.toMatchObject({ name: 'SpawnError', cause: { message: 'broken' } });
    deploy(version(2));
    await pool.recycleWorkers();
    expect(await pool.run(0)).toBe(2);
  });

  it.each(['close', 'terminate'] as const)('resolves during and after %s()', async (end) => {
    const pool = open({ size: 2 });
    await pool.waitUntilReady();
    const pending = pool.recycleWorkers();
    await Promise.all([pool[end](), expect(pending).resolves.toBeUndefined()]);
    await expect(pool.recycleWorkers()).resolves.toBeUndefined();
  });

  /** An inline pool with three workers, whose `setup` takes 10 ms, and fails while the code is broken. */
  async function rolling(options: PoolOptions = {}) {
    spyOnWarnings();
    const code = { isBroken: false };
    const log: (number | 'stop')[] = [];
    const worker = inlineWorker((ms: number) => wait(ms), {
      async setup(_, { workerIndex }) {
        const { isBroken } = code;
        await wait(10);
        if (isBroken) throw new Error('broken');
        log.push(workerIndex);
      },
      teardown: () => log.push('stop'),
    });
    const pool = createPool(worker, { ...options, size: 3 });
    await pool.waitUntilReady();
    pool.resize(options.size ?? 3);
    log.length = 0;
    return { pool, code, log, serving: () => workersIn(latest(pool.quorum$), 'idle', 'busy') };
  }

  it('replaces one worker at a time, and all of them again after an overlapping call', () =>
    inVirtualTime(async () => {
      const { pool, log } = await rolling();
      const first = pool.recycleWorkers();
      await wait(5);
      await Promise.race([first, pool.recycleWorkers()]);
      expect(log).toEqual(['stop', 0, 'stop', 1, 'stop', 2, 'stop', 0]);
      await pool.close();
    }));

  it.each([3, { min: 0, max: 3 }])('loses one worker of %j to any number of broken deployments', (size) =>
    inVirtualTime(async () => {
      const { pool, code, log, serving } = await rolling({ size, idleTimeout: 1_000 });
      code.isBroken = true;
      for (const pause of [0, 100, 60_000, 0]) {
        const calls = await Promise.allSettled([pool.recycleWorkers(), pool.recycleWorkers()]);
        expect(calls).toMatchObject(Array(2).fill({ reason: { name: 'SpawnError' } }));
        await wait(pause);
        expect(serving()).toEqual([2, 3]);
      }
      code.isBroken = false;
      log.length = 0;
      await pool.recycleWorkers();
      expect(log[0]).toBe(0);
      expect(Math.min(...serving())).toBeGreaterThan(3);
      await pool.close();
    }),
  );

  it.each([0, 1])('tries the new code in an extra worker if the pool has shrunk to %i', (min) =>
    inVirtualTime(async () => {
      const { pool, code, log, serving } = await rolling({ size: { min, max: 2 }, idleTimeout: 1_000 });
      await wait(2_000);
      const old = serving();
      code.isBroken = true;
      for (const pause of [0, 60_000]) {
        await expect(pool.recycleWorkers()).rejects.toMatchObject({ name: 'SpawnError' });
        await wait(pause);
        expect(serving()).toEqual(old);
      }
      code.isBroken = false;
      log.length = 0;
      await pool.recycleWorkers();
      expect(log.map((entry) => entry === 'stop')).toEqual(min ? [false, true, false] : [false]);
      await wait(2_000);
      expect(serving()).toHaveLength(min);
      await pool.close();
    }),
  );

  it('keeps its last worker if the others are leaving when broken code is deployed', () =>
    inVirtualTime(async () => {
      const { pool, code, serving } = await rolling({ size: 1 });
      pool.resize({ min: 1, max: 3 });
      code.isBroken = true;
      await expect(pool.recycleWorkers()).rejects.toMatchObject({ name: 'SpawnError' });
      expect(serving()).toEqual([1]);
      await pool.close();
    }));

  it.each(['thread', 'process'] as const)('survives a broken deployment before its first %s', async (isolation) => {
    spyOnWarnings();
    const { url, deploy } = deployed('export default (;');
    const pool = poolOf(url, { size: { min: 0, max: 1 }, isolation });
    await expect(pool.recycleWorkers()).rejects.toMatchObject({ name: 'SpawnError' });
    deploy(version(2));
    await pool.recycleWorkers();
    expect(await pool.run(0)).toBe(2);
  });

  it.each([
    ['gives index 0 back in the next rolling restart', false],
    ['rejects if that cannot start', true],
  ])('lets a spare worker succeed a waiting generator, and %s', (_, isBroken) =>
    inVirtualTime(async () => {
      spyOnWarnings();
      const indexes: number[] = [];
      function* rows(count: number) {
        for (let row = 0; row < count; row++) yield row;
      }
      const worker = inlineWorker(rows, {
        async setup(_, { workerIndex }) {
          indexes.push(workerIndex);
          await wait(1_000);
          if (isBroken && indexes.length > 1) throw new Error('broken');
        },
      });
      const pool = createPool(worker, { size: 1 });
      const save = async (row: number) => (row === 0 ? wait(500) : row);
      await pool.waitUntilReady();
      const slow = all(solveOn(pool, [5_000]).pipe(mapAsync(save)));
      await wait(100);
      const [restart] = await Promise.allSettled([pool.recycleWorkers(), all(solveOn(pool, [1])), slow]);
      expect(restart.status).toBe(isBroken ? 'rejected' : 'fulfilled');
      await pool.recycleWorkers().catch(() => undefined);
      expect(indexes.slice(0, 3)).toEqual([0, 1, 0]);
      await pool.close();
    }),
  );

  it.each([1, 5])('follows a resize to %i', (size) =>
    inVirtualTime(async () => {
      const { pool, serving } = await rolling();
      const recycled = pool.recycleWorkers();
      pool.resize(size);
      await recycled;
      expect(serving().map((id) => id > 3)).toEqual(Array(size).fill(true));
      await pool.close();
    }),
  );

  it('starts no successor while its predecessor runs a long task', () =>
    inVirtualTime(async () => {
      const { pool, log } = await rolling({ concurrencyPerWorker: 2 });
      await Promise.all([pool.run(200_000), pool.recycleWorkers()]);
      expect(log).toEqual(['stop', 1, 'stop', 2, 'stop', 0]);
      await pool.close();
    }));

  it.each(['thread', 'process'] as const)(
    'renews the environment of a %s, unless the call fails',
    async (isolation) => {
      spyOnWarnings();
      onTestFinished(() => void vi.unstubAllEnvs());
      const { url } = deployed(`if (process.env.BUCKET === 'bad') throw new Error('no such bucket');
      export default () => process.env.BUCKET;`);
      const pool = poolOf(url, { size: 1, isolation });
      await pool.waitUntilReady();
      vi.stubEnv('BUCKET', 'new');
      await pool.recycleWorkers();
      vi.stubEnv('BUCKET', 'bad');
      await expect(Promise.all([pool.recycleWorkers(), pool.recycleWorkers()])).rejects.toThrow('no such bucket');
      await pool.waitUntilReady();
      expect(await pool.run(0)).toBe('new');
    },
  );

  const ADD_ON = 'throw new Error("Module did not self-register");';
  it.each([
    [
      'another serializer',
      'export const serializer = { encode: JSON.stringify, decode: JSON.parse };',
      'serializer is missing',
    ],
    ['an add-on that loads only once', ADD_ON, "isolation: 'process'"],
    ['such an add-on in setup', `export function setup() { ${ADD_ON} }`, "isolation: 'process'"],
  ])('keeps the old code and its solver names if the new code has %s', async (_, source, message) => {
    spyOnWarnings();
    const { url, deploy } = deployed('export const old = () => 1;');
    const pool = poolOf(url, { size: 2 });
    await pool.waitUntilReady();
    deploy(`${source} export const added = () => 2;`);
    await expect(pool.recycleWorkers()).rejects.toThrow(message);
    expect(await pool.solver('old').run(0)).toBe(1);
    await expect(pool.solver('added').run(0)).rejects.toMatchObject({ name: 'OptionError' });
    await pool.close();
  });

  it('keeps the process alive until it resolves, and no longer', async () => {
    const program = `import { createPool } from 'rearguard';
      const pool = createPool(new URL('${deployed(version(1)).url}'), { size: 1, isolation: 'process' });
      await pool.waitUntilReady();
      await pool.recycleWorkers();
      console.log('recycled');`;
    const { ended } = start('node', ['--input-type=module', '-e', program]);
    expect(await ended).toMatchObject({ code: 0, stdout: 'recycled\n' });
  });

  it('ends although `recycle` keeps replacing the new workers, so that one is always starting', () =>
    inVirtualTime(async () => {
      // The first workers start at different speeds, so that the later ones never start together.
      let starts = 0;
      const worker = inlineWorker(String, { setup: () => wait(++starts <= 4 ? starts * 1_000 : 3_000) });
      await using pool = createPool(worker, { size: 4, recycle: { maxAge: 1_000 } });
      await wait(5_000);
      const ended = pool.recycleWorkers().then(() => 'ended');
      expect(await Promise.race([ended, wait(30_000).then(() => 'pending')])).toBe('ended');
    }));

  it('waits for a running task, even if the result of another task arrives twice', () =>
    inVirtualTime(async () => {
      const started: number[] = [];
      const solve = (ms: number) => {
        started.push(ms);
        return wait(ms);
      };
      const worker = inlineWorker(solve, {}, { faults: [{ frame: 2, direction: 'from-worker', do: 'duplicate' }] });
      const pool = createPool(worker, { size: 1, concurrencyPerWorker: 2 });
      const [short, long] = [pool.run(1), pool.run(60_000)];
      await short;
      await Promise.all([long, pool.recycleWorkers()]);
      await pool.close();
      expect(started).toEqual([1, 60_000]);
    }));
});

describe('recycle.maxTasks', () => {
  // The first frame of a worker says that it is ready, and each later one holds a result.
  it.each([2, 3, 4])('runs every task if frame %i of each worker arrives twice', (frame) =>
    inVirtualTime(async () => {
      const worker = inlineWorker(
        (n: number) => n,
        {},
        { faults: [{ direction: 'from-worker', frame, do: 'duplicate' }] },
      );
      await using pool = createPool(worker, { size: 1, recycle: { maxTasks: 3 } });
      // The tasks come slowly, so that the copy arrives while the worker is idle.
      const results = await all(interval(10).pipe(take(7), solveWith(pool)));
      expect(results).toEqual([0, 1, 2, 3, 4, 5, 6]);
    }),
  );
});

describe('a thread in a native call', () => {
  afterEach(terminatePools);

  it('keeps the key of its aborted task until the call returns', async () => {
    spyOnWarnings();
    const server = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    // The call returns when the test closes the connection.
    const connect = `net.connect(${(server.address() as AddressInfo).port}, '127.0.0.1').resume()`;
    const { url } = deployed(`import { execFileSync } from 'node:child_process';
      export default (code) => (code ? execFileSync(process.execPath, ['-e', code]) : 'done');`);
    const pool = poolOf(url, { size: 2, gracePeriod: 0 });
    const block = async (key?: string) => {
      const controller = new AbortController();
      pool.run(connect, { key, signal: controller.signal }).catch(() => undefined);
      const [socket] = await once(server, 'connection');
      return { controller, socket };
    };
    // The thread without a key serves as the clock: it is aborted last, and the pool replaces it without waiting.
    const blocked = [await block('a'), await block()];
    for (const { controller } of blocked) controller.abort();
    const sameKey = pool.run('', { key: 'a' });
    await pool.run('');
    const meanwhile = [latest(pool.status$).lingering, await Promise.race([sameKey, 'waiting'])];
    for (const { socket } of blocked) socket.end();
    expect(meanwhile).toEqual([1, 'waiting']);
    expect(await sameKey).toBe('done');
    await until(pool.status$, ({ lingering }) => lingering === 0);
  });
});

describe('workerIndex', () => {
  afterEach(terminatePools);
  const INDEXED = `let index;
    export function setup(_, { workerIndex }) { index = workerIndex; }
    export default (task) => (task === index ? process.exit(1) : index);`;

  it.each(['thread', 'process'] as const)('is used again after a %s has crashed or was recycled', async (isolation) => {
    spyOnWarnings();
    const pool = poolOf(deployed(INDEXED).url, { size: 2, isolation });
    const onBoth = async (task: unknown) => {
      await pool.waitUntilReady();
      return (await Promise.all([pool.run(task), pool.run(task)])).sort();
    };
    expect(await onBoth('ask')).toEqual([0, 1]);
    await onBoth(1);
    expect(latest(pool.status$).lostWorkers).toBeGreaterThan(0);
    expect(await onBoth('ask')).toEqual([0, 1]);
    await pool.recycleWorkers();
    expect(await onBoth('ask')).toEqual([0, 1]);
  });

  it('is the lowest free number when an inline pool grows again', async () => {
    const seen: number[] = [];
    const pool = poolOf(
      inlineWorker(() => 0, { setup: (_, { workerIndex }) => seen.push(workerIndex) }),
      { size: 3 },
    );
    await pool.waitUntilReady();
    pool.resize(1);
    await until(pool.quorum$, ({ members }) => members.length === 1);
    pool.resize(2);
    await pool.waitUntilReady();
    expect(seen).toEqual([0, 1, 2, 1]);
  });

  it('stays taken while a thread lingers in a native call', async () => {
    spyOnWarnings();
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    // The call returns when the test closes the connection.
    const connect = `net.connect(${(server.address() as AddressInfo).port}, '127.0.0.1').resume()`;
    const { url } = deployed(`import { execFileSync } from 'node:child_process';
      let index;
      export function setup(_, { workerIndex }) { index = workerIndex; }
      export default (code) => (code ? execFileSync(process.execPath, ['-e', code]) : index);`);
    const pool = poolOf(url, { size: 1, gracePeriod: 0 });
    const controller = new AbortController();
    const blocked = pool.run(connect, { signal: controller.signal }).catch(() => undefined);
    const [socket] = await once(server, 'connection');
    controller.abort();
    await blocked;
    const index = await pool.run('');
    const { status } = pool;
    socket.end();
    server.close();
    expect(index).toBe(1);
    expect(status.lingering).toBe(1);
    await until(pool.status$, ({ lingering }) => lingering === 0);
    await pool.recycleWorkers();
    expect(await pool.run('')).toBe(0);
    pool.resize(2);
    await pool.waitUntilReady();
    expect((await Promise.all([pool.run(''), pool.run('')])).sort()).toEqual([0, 1]);
  });

  it('is not added to spread arguments', async () => {
    const { url } = deployed('let got; export const setup = (...all) => { got = all; }; export default () => got;');
    expect(await poolOf(spreadArgs(url), { size: 1, workerData: ['a'] }).run([])).toEqual(['a']);
  });
});
