import { Buffer } from 'node:buffer';
import { type ChildProcess, fork } from 'node:child_process';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import type { CommandEnd, FromLauncher, ToLauncher } from './launcher-messages.js';
import { ProcessFamily } from './process-family.js';

/** What a command has printed. */
export interface Output {
  readonly stdout: Uint8Array;
  readonly stderr: Uint8Array;
}

/** `lost` says what has happened to its launcher. */
export type Ended = CommandEnd & Output & { readonly lost?: string };

interface Running {
  pid: number | undefined;
  readonly stdout: Uint8Array[];
  readonly stderr: Uint8Array[];
  end(how: Omit<Ended, keyof Output>, isAmongOthers?: boolean): void;
}

interface Launcher {
  readonly child: ChildProcess;
  readonly running: Map<number, Running>;
  readonly gone: Promise<void>;
  /** It is for one command, and ends with it. */
  readonly isPrivate: boolean;
}

/** From the folder of the chunks, where the build puts this code. */
const LAUNCHER = '../command/launcher.js';
/** A fork takes longer with each page and each thread. The optimiser would add more of both than it saves. */
const SMALL = ['--max-semi-space-size=1', '--no-opt', '--single-threaded'];

/** Runs programs in launcher processes, which are started as they are needed. */
export class Launchers {
  private readonly all = new Set<Launcher>();
  private readonly most: number;
  private nextId = 0;
  private isStopped = false;

  constructor(most: number) {
    this.most = most;
  }

  /** Number of commands that have not ended. */
  get running(): number {
    return [...this.all].reduce((sum, { running }) => sum + running.size, 0);
  }

  /** Resolves when the program and its children have ended. @param timeout - in ms */
  run(argv: readonly string[], timeout: number | undefined, isAlone = false): Promise<Ended> {
    const { child, running } = isAlone ? this.start(true) : this.leastBusy();
    const id = this.nextId++;
    return new Promise((resolve) => {
      const [stdout, stderr]: [Uint8Array[], Uint8Array[]] = [[], []];
      const end: Running['end'] = (how, isAmongOthers) => {
        running.delete(id);
        if (isAlone && child.connected) child.disconnect();
        // Any of them may have killed the launcher. Alone, only that one fails.
        if (isAmongOthers && !this.isStopped) return resolve(this.run(argv, timeout, true));
        resolve({ ...how, stdout: Buffer.concat(stdout), stderr: Buffer.concat(stderr) });
      };
      running.set(id, { pid: undefined, stdout, stderr, end });
      send(child, { type: 'run', id, argv, timeout });
    });
  }

  /** Ends all commands that run. */
  stop(): void {
    this.isStopped = true;
    for (const { child, running } of this.all) for (const id of running.keys()) send(child, { type: 'stop', id });
  }

  /** Resolves when no command and no launcher is left. */
  async close(): Promise<void> {
    this.isStopped = true;
    for (const { child } of this.all) if (child.connected) child.disconnect();
    await Promise.all([...this.all].map(({ gone }) => gone));
  }

  private leastBusy(): Launcher {
    const shared = [...this.all].filter(({ isPrivate }) => !isPrivate);
    const [least] = shared.sort((a, b) => a.running.size - b.running.size);
    return least && (least.running.size === 0 || shared.length >= this.most) ? least : this.start(false);
  }

  private start(isPrivate: boolean): Launcher {
    const { bun, deno } = process.versions;
    const child = fork(fileURLToPath(new URL(LAUNCHER, import.meta.url)), {
      execArgv: bun || deno ? [] : SMALL,
      env: { ...process.env, NODE_OPTIONS: '' },
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      serialization: 'advanced',
      detached: process.platform !== 'win32',
    });
    const running = new Map<number, Running>();
    const gone = new Promise<string>((resolve) => {
      child.on('error', ({ message }) => resolve(`could not be started: ${message}`));
      child.on('exit', (code, signal) => resolve(signal ? `was killed by ${signal}` : `exited with code ${code}`));
    }).then((lost) => {
      this.all.delete(launcher);
      const isAmongOthers = running.size > 1 && child.signalCode !== null;
      for (const { pid, end } of running.values()) {
        // One that exits in order has ended its commands.
        if (pid !== undefined && child.exitCode !== 0) new ProcessFamily(pid).signal('SIGKILL');
        end({ lost }, isAmongOthers);
      }
    });
    child.on('message', ({ id, pid, stdout, stderr, end }: FromLauncher) => {
      const command = running.get(id);
      if (!command) return;
      command.pid = pid;
      command.stdout.push(...stdout);
      command.stderr.push(...stderr);
      if (end) command.end(end);
    });
    send(child, { type: 'environment', env: { ...process.env } });
    const launcher = { child, running, gone, isPrivate };
    this.all.add(launcher);
    return launcher;
  }
}

/** If the launcher is gone, `exit` or `error` says so. */
function send(child: ChildProcess, message: ToLauncher): void {
  if (child.connected) child.send(message, () => undefined);
}
