import { type ChildProcess, fork, type Serializable } from 'node:child_process';
import { EventEmitter } from 'node:events';
import { afterEach } from 'vitest';
import { dieWithParentPrefix, killOnExit } from './nats-server.mjs';

/** A Node process that a test starts, such as a queue consumer. It may be killed at any moment. */
export interface NatsChild {
  readonly pid: number;
  /** All messages that the process has sent with `process.send` so far. */
  readonly messages: readonly unknown[];
  /** Standard output and standard error of the process, combined. */
  readonly output: string;
  /** Resolves when the process ends, with its exit code or signal. */
  readonly exited: Promise<{ readonly code: number | null; readonly signal: NodeJS.Signals | null }>;
  send(message: Serializable): void;
  /** Resolves with the first message that matches, whether it has arrived already or not. Rejects if the process ends first. */
  message<M>(wanted: (message: M) => boolean): Promise<M>;
  /** Sends SIGKILL and waits until the process has ended. */
  kill(): Promise<void>;
  /** Sends SIGTERM and waits until the process has ended. */
  stop(): Promise<void>;
  /** Sends SIGSTOP. To other processes it looks dead. */
  freeze(): void;
  /** Sends SIGCONT, which resumes the process. */
  thaw(): void;
}

export interface NatsChildOptions {
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

const living = new Set<NatsChild>();

/** Starts a file with IPC. `expectNoChildLeft` kills the process after the test if it still runs. */
export function natsChild(file: URL, { args = [], env = {} }: NatsChildOptions = {}): NatsChild {
  const [execPath = process.execPath, ...execArgv] = [...dieWithParentPrefix(), process.execPath];
  const child = fork(file, [...args], {
    execPath,
    execArgv,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    serialization: 'advanced',
  });
  killOnExit(child);
  return watched(child);
}

/** Call it at the top of a test file that starts children. */
export function expectNoChildLeft(): void {
  afterEach(() => Promise.all([...living].map((child) => child.kill())));
}

function watched(child: ChildProcess): NatsChild {
  const messages: unknown[] = [];
  const news = new EventEmitter().setMaxListeners(0);
  let output = '';
  const listen = (chunk: Buffer): void => {
    output += chunk;
  };
  child.stdout?.on('data', listen);
  child.stderr?.on('data', listen);
  child.on('message', (message) => {
    messages.push(message);
    news.emit('message', message);
  });
  const exited = new Promise<{ code: number | null; signal: NodeJS.Signals | null }>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code, signal) => resolve({ code, signal }));
  });
  const end = async (signal: NodeJS.Signals): Promise<void> => {
    child.kill(signal);
    await exited;
  };
  const self: NatsChild = {
    pid: child.pid ?? 0,
    messages,
    get output() {
      return output;
    },
    exited,
    send: (message) => {
      // The process may have ended.
      child.send(message, () => undefined);
    },
    message: <M>(wanted: (message: M) => boolean) =>
      new Promise<M>((resolve, reject) => {
        const there = messages.find((message) => wanted(message as M));
        if (there !== undefined) return resolve(there as M);
        const look = (message: unknown): void => {
          if (wanted(message as M)) resolve(message as M);
        };
        news.on('message', look);
        exited.then(
          ({ code, signal }) =>
            reject(
              new Error(
                `the process ended with ${signal ?? code}, after ${JSON.stringify(messages.at(-1))}:\n${output}`,
              ),
            ),
          reject,
        );
      }),
    kill: () => end('SIGKILL'),
    stop: () => end('SIGTERM'),
    freeze: () => {
      child.kill('SIGSTOP');
    },
    thaw: () => {
      child.kill('SIGCONT');
    },
  };
  living.add(self);
  exited.finally(() => living.delete(self)).catch(() => {});
  return self;
}
