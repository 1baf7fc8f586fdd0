// The subprocesses of a worker process end with it.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createPool, type Pool } from 'rearguard';
import { describe, expect, it, onTestFinished } from 'vitest';
import { fixture, typedFixture } from '../../support/pools.js';
import { start } from '../../support/programs.js';
import { solveAll } from '../../support/solve-on.js';

interface Command {
  readonly port: string;
  readonly next: 'block' | 'crash' | 'return';
}

const worker = typedFixture<Command, void>('commands.worker.mjs');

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

describe.runIf(process.platform !== 'win32')('a command and its child end', () => {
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

it.runIf(process.platform !== 'win32')(
  'a signal to the terminal reaches neither a worker nor its command',
  async () => {
    const { port, started } = await listen();
    const program = `
    import { createPool } from 'rearguard';
    const pool = createPool(new URL('${fixture('spawns-children.worker.mjs')}'), { size: 1, isolation: 'process' });
    for (const signal of ['SIGINT', 'SIGHUP']) process.on(signal, () => undefined);
    console.log(await pool.run({ do: 'signalled', port: '${port}' }));
    await pool.close();`;
    const child = spawn(process.execPath, ['--input-type=module', '-e', program], { detached: true });
    const printed = child.stdout.toArray();
    const socket = await started;
    for (const signal of ['SIGINT', 'SIGHUP']) process.kill(-(child.pid as number), signal);
    socket.end('done');
    expect((await printed).join('')).toBe('done\n');
  },
);
