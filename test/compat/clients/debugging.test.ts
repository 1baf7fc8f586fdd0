// Verifies the debugging instructions in docs/guides/testing.md with a real inspector client.
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { newProject, ROOT, type Running, start } from '../../support/programs.js';

// biome-ignore lint/suspicious/noExplicitAny: the messages of the protocol
type Message = any;

/** The parts of chrome-remote-interface that are used. */
interface Client {
  send(method: string, params?: object): Promise<Message>;
  on(event: string, listener: (params: Message) => void): void;
  close(): Promise<void>;
}

const connect: (options: object) => Promise<Client> = createRequire(import.meta.url)('chrome-remote-interface');

const project = (): string => newProject(join(ROOT, 'test/compat/clients/debugged'));

const WORKERS = ['./own.worker.js', './plain.js'];
const BREAKPOINT = { urlRegex: '/plain\\.js$', lineNumber: 3 };

type Send = (method: string, params?: object) => unknown;

/** Resumes a target that is paused at the breakpoint. */
type Resume = () => unknown;

/** Sets the breakpoint in a thread or process, and lets it run. Returns the listener for its pauses. */
function debug(send: Send, hit: (resume: Resume) => void): (pause: Message) => void {
  send('Debugger.enable');
  send('Debugger.setBreakpointByUrl', BREAKPOINT);
  send('Runtime.runIfWaitingForDebugger');
  const resume = (): unknown => send('Debugger.resume');
  return ({ callFrames }) => (callFrames[0].functionName === 'double' ? hit(resume) : resume());
}

/** Attaches to a process and its threads, as the debuggers of Chrome and VS Code do. Resolves at the breakpoint. */
async function attach(target: string): Promise<{ readonly hit: Promise<Resume> }> {
  const client = await connect({ target, local: true });
  // A process may end before it answers.
  const send: Send = (method, params) => client.send(method, params).catch(() => undefined);
  client.on('NodeRuntime.waitingForDisconnect', () => void client.close());
  send('NodeRuntime.notifyWhenWaitingForDisconnect', { enabled: true });
  // The inspector port may open before the process starts waiting for a debugger.
  client.on('NodeRuntime.waitingForDebugger', () => void send('Runtime.runIfWaitingForDebugger'));
  send('NodeWorker.enable', { waitForDebuggerOnStart: true });
  const hit = new Promise<Resume>((resolve) => {
    const threads = new Map<string, (pause: Message) => void>();
    let id = 0;
    client.on('NodeWorker.attachedToWorker', ({ sessionId }) => {
      const toThread: Send = (method, params) =>
        send('NodeWorker.sendMessageToWorker', { sessionId, message: JSON.stringify({ id: ++id, method, params }) });
      threads.set(sessionId, debug(toThread, resolve));
    });
    client.on('NodeWorker.receivedMessageFromWorker', ({ sessionId, message }) => {
      const { method, params } = JSON.parse(message);
      if (method === 'Debugger.paused') threads.get(sessionId)?.(params);
    });
    client.on('Debugger.paused', debug(send, resolve));
    send('NodeRuntime.enable');
  });
  return { hit };
}

/** Returns the inspector address that was printed at position `index`, counted from 0. */
async function addressOf(program: Running, index: number): Promise<string> {
  const [, address] = await program.until('stderr', new RegExp(`(?:ws://[^]*?){${index}}(ws://\\S+)\n`));
  return address as string;
}

const launch = (flags: string[], worker: string, options: object, env = {}, home = project()): Running =>
  start('node', [...flags, 'main.js', worker, JSON.stringify(options)], home, env);

/** Stays paused at the breakpoint until the task timeout has passed. The task must continue afterwards. */
async function outlastTimeout(program: Running, { hit }: { readonly hit: Promise<Resume> }): Promise<void> {
  const resume = await hit;
  await program.until('stderr', /REARGUARD_TIMEOUT_WHILE_DEBUGGING.*exceeded its timeout/);
  resume();
  expect(await program.ended).toMatchObject({ code: 0, stdout: '42\n' });
}

describe('a breakpoint', () => {
  it.each(WORKERS)('is hit in a thread of %s, and outlasts the timeout', async (worker) => {
    const program = launch(['--inspect-brk=0'], worker, { timeout: 100, gracePeriod: 0 });
    await outlastTimeout(program, await attach(await addressOf(program, 0)));
  });

  const autoAttach = { NODE_OPTIONS: '--require ./auto-attach.cjs', VSCODE_INSPECTOR_OPTIONS: '{}' };

  it.each([
    ['--inspect-brk', './own.worker.js', ['--inspect-brk=0'], {}],
    ['NODE_OPTIONS', './plain.js', [], { NODE_OPTIONS: '--inspect-wait=0' }],
    ['auto attach', './plain.js', [], autoAttach],
  ])('is hit in a process with %s', async (_, worker, flags, env) => {
    const program = launch(flags, worker, { isolation: 'process', timeout: 100, gracePeriod: 0 }, env);
    await attach(await addressOf(program, 0));
    await outlastTimeout(program, await attach(await addressOf(program, 1)));
  });

  it('is hit in a process that has waited for the debugger beyond startTimeout', async () => {
    const program = launch([], './plain.js', { isolation: 'process', execArgv: ['--inspect-brk=0'], startTimeout: 50 });
    await program.until('stderr', /REARGUARD_TIMEOUT_WHILE_DEBUGGING.*exceeded its startTimeout/);
    (await (await attach(await addressOf(program, 0))).hit)();
    expect(await program.ended).toMatchObject({ code: 0, stdout: '42\n' });
  });
});

it('ends a process that waits for a debugger when its program is killed', async () => {
  const program = launch([], './plain.js', { isolation: 'process', execArgv: ['--inspect-brk=0'] });
  await addressOf(program, 0);
  program.signal('SIGKILL');
  // The worker holds the same stdout, so this waits for its end too.
  expect(await program.ended).toMatchObject({ code: null, stdout: '' });
});

/** Returns the first of three consecutive free ports below the ephemeral port range. */
async function freePorts(first = 19_229): Promise<number> {
  const isFree = (port: number): Promise<boolean> =>
    new Promise((resolve) => {
      const server = createServer().on('error', () => resolve(false));
      server.listen(port, () => server.close(() => resolve(true)));
    });
  return (await Promise.all([0, 1, 2].map((n) => isFree(first + n)))).every(Boolean) ? first : freePorts(first + 3);
}

it("assigns worker processes the inspector ports that follow the main program's port", async () => {
  const port = await freePorts();
  const env = { NODE_OPTIONS: `--inspect=127.0.0.1:${port}` };
  const { stderr } = await launch([], './plain.js', { isolation: 'process', size: 2 }, env).ended;
  expect(stderr.match(/ws:\/\/[^/]+/g)?.sort()).toEqual([0, 1, 2].map((n) => `ws://127.0.0.1:${port + n}`));
});

describe.each(['thread', 'process'])('a %s', (isolation) => {
  it('writes its coverage and its profile, even with a custom env', async () => {
    const home = project();
    const flags = ['--cpu-prof', '--cpu-prof-dir=profiles'];
    const coverage = { NODE_V8_COVERAGE: 'coverage' };
    expect(await launch(flags, './plain.js', { isolation, env: {} }, coverage, home).ended).toMatchObject({ code: 0 });
    const textsIn = (folder: string): string[] =>
      readdirSync(join(home, folder)).map((name) => readFileSync(join(home, folder, name), 'utf8'));
    expect(textsIn('coverage').filter((text) => /"double","ranges":\[\{[^}]*"count":1/.test(text))).toHaveLength(1);
    expect(textsIn('profiles').filter((text) => text.includes('"functionName":"double"'))).toHaveLength(1);
  });
});

it.each([
  ['thread', 0],
  ['inline', 1],
])('Vitest counts a function that runs in the worker "%s" as %d', async (name, covered) => {
  const home = project();
  const vitest = [join(ROOT, 'node_modules/vitest/vitest.mjs'), 'run', '--globals', '-t', name];
  const flags = ['--coverage', '--coverage.include=plain.js', '--coverage.reporter=json-summary'];
  expect(await start('node', [...vitest, ...flags], home).ended).toMatchObject({ code: 0 });
  const { total } = JSON.parse(readFileSync(join(home, 'coverage/coverage-summary.json'), 'utf8'));
  expect(total.functions).toMatchObject({ total: 1, covered });
});
