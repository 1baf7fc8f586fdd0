import childProcess, { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { createPool, type OptionError, type Pool } from 'rearguard';
import { firstValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { gate, sharedCells } from '../../support/gate.js';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { all, anyWorker, closed, echoes, fixture, open, typedFixture, until } from '../../support/pools.js';
import { describeOnPosix, itOnPosix } from '../../support/posix.js';
import { start } from '../../support/programs.js';
import { outcomesOn, solveAll, solveOn } from '../../support/solve-on.js';
import { holdTimeLimitsWhile } from '../../support/time-limits.js';

describe('options', () => {
  expectNothingLeftBehind();

  it('a worker process has its own environment and flags', async () => {
    const pool = open({ size: 1, env: { COLOUR: 'green' }, execArgv: ['--stack-trace-limit=3'] });
    const there = await pool.run({ do: 'environment' });
    expect(there).toMatchObject({ env: 'green' });
    expect(there).toMatchObject({ flags: expect.arrayContaining(['--stack-trace-limit=3']) });
    expect(there).not.toMatchObject({ pid: process.pid });
    await closed(pool);
  });

  describe('--max-old-space-size-percentage', () => {
    const FLAG = '--max-old-space-size-percentage';

    it.each([
      { execArgv: [`${FLAG}=75`, '--stack-trace-limit=3'] },
      { execArgv: [FLAG, '75', '--stack-trace-limit=3'] },
      { env: { NODE_OPTIONS: `${FLAG}=75 --stack-trace-limit=3` } },
      { env: { NODE_OPTIONS: '--stack-trace-limit=3 --max_old_space_size_percentage 75' } },
    ])('does not lift the heap limit of a worker, which keeps the other flags of %j', async (options) => {
      const worker = typedFixture<void, { heapMb: number }>('processes/limits.worker.mjs');
      const resourceLimits = { maxOldGenerationSizeMb: 64, maxYoungGenerationSizeMb: 12 };
      const pool = createPool(worker, { size: 1, isolation: 'process', resourceLimits, ...options });
      onTestFinished(() => pool.terminate());
      expect(await pool.run()).toEqual({ heapMb: 64 + 12, stackTraceLimit: 3 });
    });

    it('reaches a worker that has no heap limit', async () => {
      const spawned = vi.spyOn(childProcess, 'spawn');
      onTestFinished(() => spawned.mockRestore());
      const pool = open({ size: 1, execArgv: [`${FLAG}=75`], env: { NODE_OPTIONS: `${FLAG}=50` } });
      await pool.run({ do: 'echo' });
      await pool.terminate();
      const [, args, options] = spawned.mock.calls[0] ?? [];
      expect(args).toContain(`${FLAG}=75`);
      expect(options?.env).toMatchObject({ NODE_OPTIONS: `${FLAG}=50` });
    });
  });

  it('is replaced when it uses more memory than recycle.maxRssMb', async () => {
    const pool = open({ size: 1, recycle: { maxRssMb: 1 } });
    const first = (await pool.run({ do: 'environment' })) as { pid: number };
    let next = first;
    while (next.pid === first.pid) next = (await pool.run({ do: 'environment' })) as { pid: number };
    expect(await closed(pool)).toMatchObject({ lostWorkers: 0 });
  });

  it.runIf(process.platform === 'linux').each([
    ['the stack of a thread', 8192, [], 4],
    ["V8's stack if the system allows no more", 2048, [], 1],
    ['the stack that a flag of the application asks for', 8192, ['--stack-size=2048'], 2],
  ])('has %s', (_, limit, flags, quarters) => {
    const command = [process.execPath, ...flags, fileURLToPath(fixture('processes/recursion.mjs'))];
    const limited = spawnSync('sh', ['-c', `ulimit -s ${limit}; exec "$0" "$@"`, ...command]);
    expect(String(limited.stdout)).toBe(`${quarters}\n`);
  });

  const refused = (options: object, worker: unknown = anyWorker): OptionError => {
    try {
      createPool(worker as URL, options);
    } catch (error) {
      return error as OptionError;
    }
    throw new Error('was accepted');
  };

  it.each([
    [{ recycle: { maxRssMb: 100 }, isolation: 'thread' }, 'recycle.maxRssMb', /needs isolation: 'process'/],
    [{ env: { UV_THREADPOOL_SIZE: '32' }, isolation: 'thread' }, 'env.UV_THREADPOOL_SIZE', /share one thread pool/],
    [{ env: { TZ: 'Pacific/Chatham' }, isolation: 'thread' }, 'env.TZ', /needs isolation: 'process'.*one time zone/],
    [{ env: { LC_ALL: 'fo_FO' }, isolation: 'thread' }, 'env.LC_ALL', /share one locale/],
    [{ env: { LC_MESSAGES: 'fo_FO' }, isolation: 'thread' }, 'env.LC_MESSAGES', /share one locale/],
    [{ env: { LANG: 'fo_FO' }, isolation: 'thread' }, 'env.LANG', /share one locale/],
    [{ isolation: 'fork' }, 'isolation', /must be one of thread, process: got "fork"/],
  ])('rejects %j', (options, option, message) => {
    expect(refused(options)).toMatchObject({ name: 'OptionError', option, message: expect.stringMatching(message) });
  });

  it('rejects a worker that is not a file', () => {
    const data = new URL('data:text/javascript,0');
    for (const worker of [() => undefined, data])
      expect(refused({ isolation: 'process' }, worker)).toMatchObject({
        option: 'isolation',
        message: expect.stringMatching(/needs a worker file/),
      });
  });

  it.each<[string, object, string, object]>([
    ['pkg', process, 'pkg', {}],
    ['Bun', globalThis, 'Bun', { main: '/$bunfs/root/app' }],
    ['Deno', globalThis, 'Deno', { build: { standalone: true } }],
  ])('rejects processes if it finds the marker of a single executable of %s', (_, owner, name, marker) => {
    Reflect.set(owner, name, marker);
    onTestFinished(() => void Reflect.deleteProperty(owner, name));
    expect(refused({ isolation: 'process' })).toMatchObject({
      option: 'isolation',
      message: expect.stringContaining('does not work in a single executable'),
    });
  });

  /** The file that a worker process shares with its pool. */
  const LEASE_FILE = /^rearguard-[\da-f-]{36}$/;

  // Windows may list a deleted file until it is closed.
  itOnPosix('leaves no file behind', async () => {
    const folders = [tmpdir(), '/dev/shm'].filter((folder) => existsSync(folder));
    const files = (): string[] => folders.flatMap((at) => readdirSync(at)).filter((name) => LEASE_FILE.test(name));
    // A program that was killed before this test may have left a file.
    const before = files();
    const pool = open();
    await pool.run({ do: 'echo' });
    const added = files().filter((name) => !before.includes(name));
    // The pool of another test file may be between creating its file and deleting it. Such a file counts only if it
    // outlasts the whole life of a second pool.
    const second = open();
    await second.run({ do: 'echo' });
    await closed(second);
    expect(files().filter((name) => added.includes(name))).toEqual([]);
    await closed(pool);
  });
});

// Tests the threads and processes that a worker process starts, and the signals that it receives.
describe('the environment', () => {
  expectNothingLeftBehind();

  it('can start its own threads, worker processes and subprocesses', async () => {
    const pool = createPool(
      typedFixture<{ do: string; [detail: string]: unknown }, unknown>('processes/spawns-children.worker.mjs'),
      {
        size: 1,
        isolation: 'process',
      },
    );
    for (const isolation of ['thread', 'thread', 'process', 'process'])
      expect(await pool.run({ do: 'pool', isolation, value: 21 })).toBe(42);
    expect(await pool.run({ do: 'fork' })).toBe(0);
    await pool.close();
  });

  itOnPosix('finishes its tasks when a signal reaches all processes of the terminal', async () => {
    const file = fileURLToPath(fixture('processes/drains-processes.mjs'));
    const { folder } = sharedCells(2) as { folder: string };
    const program = spawn(process.execPath, [file, folder], { detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
    program.stdout.setEncoding('utf8');
    let printed = '';
    program.stdout.on('data', (text: string) => {
      if (printed === '') process.kill(-(program.pid as number), 'SIGINT');
      printed += text;
    });
    expect(await once(program, 'close')).toEqual([130, null]);
    expect(printed).toBe('begun\ndone\n');
  });

  it('is terminated if it ignores the cancellation of one of many tiny tasks, and the next task runs', async () => {
    const looping = gate();
    const pool = open({ size: 1, stopTimeout: 100 });
    await all(solveOn(pool, echoes(1_000)));
    const tasks = [...echoes(500), { do: 'spin', gate: looping.cells }, ...echoes(500)];
    const stream = solveOn(pool, tasks).subscribe();
    await looping.arrived(1);
    stream.unsubscribe();
    expect(await pool.run({ do: 'echo', value: 'next' })).toBe('next');
    // The replacement may take its time to stop.
    holdTimeLimitsWhile(() => true);
    expect(await closed(pool)).toMatchObject({ lostWorkers: 1 });
  });

  it('is replaced if it freezes just after a result, and the next call has a timeout', async () => {
    const worker = typedFixture<string, string>('processes/freezes.worker.mjs');
    const pool = createPool(worker, { size: 1, isolation: 'process' });
    expect(await pool.run('freeze')).toBe('freeze');
    expect(await pool.run('next', { timeout: 1_000 })).toBe('next');
    expect(await firstValueFrom(pool.status$)).toMatchObject({ lostWorkers: 1 });
    await pool.close();
  });

  it('sees in a loop that one of many tiny tasks was cancelled', async () => {
    const looping = gate();
    const pool = open({ size: 1 });
    await all(solveOn(pool, echoes(1_000)));
    const tasks = [...echoes(500), { do: 'spinUntilAborted', gate: looping.cells }, ...echoes(500)];
    const stream = solveOn(pool, tasks).subscribe();
    await looping.arrived(1);
    stream.unsubscribe();
    await until(pool.status$, ({ inFlight }) => inFlight === 0);
    expect(await closed(pool)).toMatchObject({ lostWorkers: 0 });
  });
});

describe('a killed process', () => {
  expectNothingLeftBehind();

  const otherTasks = echoes(40);

  it('is named by its pid in the status and in the error', async () => {
    const pool = open({ size: 1 });
    const { pid } = (await pool.run({ do: 'environment' })) as { pid: number };
    expect(await firstValueFrom(pool.status$)).toMatchObject({ workers: [{ pid }] });
    const killed = pool.run({ do: 'kill', signal: 'SIGKILL' }, { maxCrashes: 1 });
    await expect(killed).rejects.toMatchObject({ name: 'WorkerLostError', pid });
    await closed(pool);
  });

  const lost = (reason: string | RegExp, how: { signal?: string; exitCode?: number }) => ({
    name: 'WorkerLostError',
    reason: expect.stringMatching(reason),
    signal: undefined,
    exitCode: undefined,
    ...how,
  });

  itOnPosix.each([
    [
      'a crash of native code',
      { do: 'kill', signal: 'SIGSEGV' },
      lost(/^was killed by SIGSEGV$/, { signal: 'SIGSEGV' }),
    ],
    [
      'a kill by the system',
      { do: 'kill', signal: 'SIGKILL' },
      lost(/SIGKILL, as when the memory/, { signal: 'SIGKILL' }),
    ],
    ['process.abort()', { do: 'abort' }, lost(/SIGABRT, as after process\.abort\(\)/, { signal: 'SIGABRT' })],
    ['a full heap', { do: 'outOfMemory' }, lost(/SIGABRT, .* or when its heap is full/, { signal: 'SIGABRT' })],
    ['a closed pipe', { do: 'closePipe' }, lost('closed its connection to the pool', { signal: 'SIGKILL' })],
  ])('%s counts only against the running task', async (_, action, error) => {
    const pool = open({ size: 1, resourceLimits: { maxOldGenerationSizeMb: 60 } });
    const turns = [action, { do: 'echo', value: 'again' }];
    const outcomes = await all(outcomesOn(pool, [...otherTasks, { do: 'inTurn', turns }, ...otherTasks]));
    const [hit, ...others] = outcomes.sort((a, b) => b.attempts - a.attempts);
    expect(hit).toMatchObject({ status: 'done', value: 'again', index: 40, attempts: 2 });
    expect(others).toHaveLength(80);
    for (const outcome of others) expect(outcome).toMatchObject({ status: 'done', attempts: 1 });
    await expect(pool.run(action, { maxCrashes: 1 })).rejects.toMatchObject(error);
    expect(await closed(pool)).toMatchObject({ failed: 1 });
  });
});

describe('large messages', () => {
  expectNothingLeftBehind();

  it('large tasks and results arrive intact among other messages, even if workers crash', async () => {
    const pool = open();
    const sizes = [100, 30_000, 5_000, 200_000, 16_000, 64_000];
    // One is many times the size of the pipe buffer, and its worker dies.
    const payloadOf = (i: number): Uint8Array =>
      new Uint8Array(i === 25 ? 9_000_000 : (sizes[i % sizes.length] as number)).fill(i);
    const deaths = [15, 25, 45];
    const tasks = Array.from({ length: 60 }, (_, i) => {
      const echo = { do: 'echo', value: payloadOf(i) };
      return deaths.includes(i) ? { do: 'inTurn', turns: [{ do: 'kill', signal: 'SIGKILL' }, echo] } : echo;
    });
    const outcomes = await all(outcomesOn(pool, tasks));
    expect(outcomes).toHaveLength(tasks.length);
    for (const { index, ...outcome } of outcomes) {
      const value = outcome.status === 'done' && (outcome.value as Uint8Array);
      expect(value && Buffer.compare(value, payloadOf(index)), `task ${index}`).toBe(0);
    }
    await closed(pool);
  });
});

// The subprocesses of a worker process end with it.
describe('subprocesses', () => {
  interface Command {
    readonly port: string;
    readonly next: 'block' | 'crash' | 'return';
  }

  const worker = typedFixture<Command, void>('processes/commands.worker.mjs');

  /** A command is connected for as long as it or its child runs. */
  async function listen(): Promise<{ port: string; started: Promise<Socket>; ended: Promise<unknown> }> {
    const server = createServer().listen(0, '127.0.0.1');
    await once(server, 'listening');
    const started = once(server, 'connection').then(([socket]) => (socket as Socket).resume());
    onTestFinished(() => {
      server.close();
      void started.then((socket) => socket.destroy());
    });
    const port = String((server.address() as AddressInfo).port);
    return { port, started, ended: started.then((socket) => once(socket, 'close')) };
  }

  describeOnPosix('a command and its child end', () => {
    it.each<[string, Command['next'], (pool: Pool<Command, void>, call: Promise<unknown>) => Promise<unknown>]>([
      ['when the pool is closed', 'return', (pool, call) => call.then(() => pool.close())],
      ['when their worker is forcibly terminated', 'block', (pool) => pool.terminate()],
      ['when their worker crashes', 'crash', (_, call) => call],
    ])('%s', async (_, next, end) => {
      const { port, started, ended } = await listen();
      const pool = createPool(worker, { size: 1, isolation: 'process', stopTimeout: 10 });
      const call = solveAll(pool, [{ port, next }], { maxCrashes: 1 }).catch(() => undefined);
      await started;
      await end(pool, call);
      await expect(ended).resolves.toEqual([false]);
      await pool.terminate();
    });

    it('when the process of the pool is killed, whether their worker can end by itself or not', async () => {
      const [first, second] = [await listen(), await listen()];
      const tasks = [
        { port: first.port, next: 'block' },
        { port: second.port, next: 'return' },
      ];
      const program = `
      import { createPool } from 'rearguard';
      for (const task of ${JSON.stringify(tasks)}) createPool(new URL('${worker}'), { size: 1, isolation: 'process' }).run(task);
      setInterval(() => undefined, 1000);`;
      const running = start('node', ['--input-type=module', '-e', program]);
      await Promise.all([first.started, second.started]);
      running.signal('SIGKILL');
      await expect(Promise.all([first.ended, second.ended])).resolves.toEqual([[false], [false]]);
    });
  });

  itOnPosix('a signal to the terminal reaches neither a worker nor its command', async () => {
    const { port, started } = await listen();
    const program = `
    import { createPool } from 'rearguard';
    const pool = createPool(new URL('${fixture('processes/spawns-children.worker.mjs')}'), { size: 1, isolation: 'process' });
    for (const signal of ['SIGINT', 'SIGHUP']) process.on(signal, () => undefined);
    console.log(await pool.run({ do: 'signalled', port: '${port}' }));
    await pool.close();`;
    const child = spawn(process.execPath, ['--input-type=module', '-e', program], { detached: true });
    const printed = child.stdout.toArray();
    const socket = await started;
    for (const signal of ['SIGINT', 'SIGHUP']) process.kill(-(child.pid as number), signal);
    socket.end('done');
    expect((await printed).join('')).toBe('done\n');
  });
});
