// A small process that starts commands for a run. Node forks to start a program, which blocks the caller and takes longer
// the more memory it has: 3 ms with 50 MB, 13 ms with 250 MB. The idea is the fork server of Python's multiprocessing.
// A launcher also outlives a run that is killed, and then ends its commands.
import { type ChildProcess, spawn } from 'node:child_process';
import process from 'node:process';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { CommandEnd, FromLauncher, Stop, ToLauncher } from './launcher-messages.js';
import { OutputPipe } from './output-pipe.js';
import { ProcessFamily } from './process-family.js';

/** Time that the children of a program have to finish after it has exited, in ms. */
const LINGER_MS = 1_000;
/** Time between SIGTERM and SIGKILL, in ms. */
const GRACE_MS = 500;
const POLL_MS = 10;
/** Output is passed on in parts of so many bytes, so that this process stays small. */
const PART_BYTES = 256 * 1024;
/** The run holds the output of a command in memory. */
const MOST_BYTES = 2 ** 30;

class Command {
  private readonly id: number;
  private readonly output: [Uint8Array[], Uint8Array[]] = [[], []];
  private readonly pipes: OutputPipe[] = [];
  private bytes = 0;
  private sentBytes = 0;
  private pid: number | undefined;
  private exit: CommandEnd | undefined;
  private stopped: Stop | undefined;
  private wake: () => void = () => undefined;

  constructor(id: number) {
    this.id = id;
  }

  stop(why: Stop): void {
    this.stopped ??= why;
    this.wake();
  }

  async run(argv: readonly string[], timeout: number | undefined): Promise<void> {
    if (this.stopped) return this.send({ stop: this.stopped });
    let end: CommandEnd;
    try {
      end = await this.watch(await this.start(argv), timeout);
    } catch (error) {
      end = { errno: (error as NodeJS.ErrnoException).code ?? String(error) };
    }
    for (const pipe of this.pipes) pipe.close();
    this.send(end);
  }

  private async start([program = '', ...args]: readonly string[]): Promise<ChildProcess> {
    const { pipes } = this;
    while (pipes.length < 2) pipes.push(new OutputPipe());
    // In a session of its own, it can be ended with its children, and Ctrl-C does not reach it.
    const detached = process.platform !== 'win32';
    const stdio = ['ignore' as const, ...pipes.map(({ target }) => target)];
    const child = spawn(program, args, { env, stdio, detached, windowsHide: true });
    if (child.pid === undefined) throw await new Promise((resolve) => child.once('error', resolve));
    this.pid = child.pid;
    child.once('exit', (exitCode, signal) => {
      this.exit = { exitCode: exitCode ?? undefined, signal: signal ?? undefined };
      this.wake();
    });
    for (const [at, own] of [child.stdout, child.stderr].entries())
      pipes[at]?.begin(
        own,
        (chunk) => this.keep(at as 0 | 1, chunk),
        () => this.wake(),
      );
    return child;
  }

  private async watch(child: ChildProcess, timeout: number | undefined): Promise<CommandEnd> {
    const timer = timeout === undefined ? undefined : setTimeout(() => this.stop('timeout'), timeout);
    const hasEnded = (): boolean => this.exit !== undefined || this.stopped !== undefined;
    // A short command costs one message. Of a longer one, the run must know the pid in case this process is lost.
    if (!(await this.within(POLL_MS, hasEnded))) this.send();
    for (const pipe of this.pipes) pipe.read();
    while (!hasEnded()) await new Promise<void>((resolve) => (this.wake = resolve));
    clearTimeout(timer);
    const family = new ProcessFamily(child.pid as number);
    const isOver = (): boolean =>
      this.exit !== undefined && this.pipes.every(({ hasEnded }) => hasEnded) && !family.exists;
    if (!(await this.within(LINGER_MS, () => this.stopped !== undefined || isOver()))) this.stopped = 'left';
    for (const signal of this.stopped ? (['SIGTERM', 'SIGKILL'] as const) : []) {
      family.signal(signal);
      if (await this.within(GRACE_MS, isOver)) break;
    }
    return { ...this.exit, stop: this.stopped };
  }

  /** Counts turns instead of time: after a pause of this process, the output may just not have been read. */
  private async within(ms: number, holds: () => boolean): Promise<boolean> {
    for (let left = ms; !holds(); left -= POLL_MS) {
      if (left <= 0) return false;
      let timer: NodeJS.Timeout | undefined;
      await new Promise<void>((resolve) => {
        this.wake = resolve;
        timer = setTimeout(resolve, POLL_MS);
      });
      clearTimeout(timer);
    }
    return true;
  }

  private keep(at: 0 | 1, chunk: Uint8Array): void {
    this.bytes += chunk.length;
    if (this.bytes > MOST_BYTES) return this.stopped ? undefined : this.stop('output');
    this.output[at].push(chunk);
    if (this.bytes - this.sentBytes >= PART_BYTES) this.send();
  }

  private send(end?: CommandEnd): void {
    const { id, pid, output } = this;
    this.sentBytes = this.bytes;
    const message: FromLauncher = { id, pid, stdout: output[0].splice(0), stderr: output[1].splice(0), end };
    // If the run is gone, `disconnect` says so.
    process.send?.(message, () => undefined);
  }
}

// To ask whether a group is gone throws an error, for each command.
Error.stackTraceLimit = 0;

const commands = new Map<number, Command>();
let env: NodeJS.ProcessEnv = {};
/** One start in each turn, or a burst of them would hide that other commands have ended in time. */
let turn: Promise<void> = Promise.resolve();

process.on('message', async (message: ToLauncher) => {
  if (message.type === 'environment') env = message.env;
  else if (message.type === 'stop') commands.get(message.id)?.stop('told');
  else {
    const command = new Command(message.id);
    commands.set(message.id, command);
    turn = turn.then(() => nextTurn());
    await turn;
    await command.run(message.argv, message.timeout);
    commands.delete(message.id);
    leaveIfDone();
  }
});

process.on('disconnect', () => {
  for (const command of commands.values()) command.stop('told');
  leaveIfDone();
});

/** Does not wait for a process that not even SIGKILL has ended. */
function leaveIfDone(): void {
  if (!process.connected && commands.size === 0) process.exit();
}

// A service manager may signal all processes of a service. It is the run that decides what then happens.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined);
