// Runs programs. It does not import Vitest, because the chaos runs and the benchmarks use it too.
import { EventEmitter } from 'node:events';
import { existsSync } from 'node:fs';
import { execa } from 'execa';

/** execa, without the defaults that would change what a test observes. */
const run = execa({
  stripFinalNewline: false,
  extendEnv: false,
  // A program that ignores SIGTERM must not appear to have obeyed it.
  forceKillAfterDelay: false,
  // Its signal handlers would count as leaks, and as handlers of the application.
  cleanup: false,
});

/**
 * Runs a program, and rejects if it fails. It gets only the given `env`, or else that of this process.
 * @type {typeof run}
 */
export const runProgram = (command, ...rest) => {
  const [args, options] = Array.isArray(rest[0]) ? rest : [[], ...rest];
  return run(command, args, { ...options, env: options?.env ?? process.env });
};

/**
 * @typedef {{ code: number | null, stdout: string, stderr: string }} Ending `code` is null after a fatal signal.
 * @typedef {import('execa').Options & { dieWithParent?: boolean, prefix?: string[] }} LaunchOptions
 */

/**
 * Starts a program and records its output and messages while it runs. The caller must stop it.
 * @param {string} command
 * @param {readonly string[]} args
 * @param {LaunchOptions} options `prefix` is put before the command, for example to enter a network namespace.
 */
export function launch(command, args, { dieWithParent = false, prefix = [], ...options } = {}) {
  const [file, ...rest] = [...prefix, ...(dieWithParent ? dieWithParentPrefix() : []), command, ...args];
  // execa's own buffers can be read only after the end.
  const subprocess = runProgram(file, rest, { stdin: 'ignore', ...options, buffer: false, reject: false });
  /** @type {import('node:child_process').ChildProcessWithoutNullStreams} */
  const child = subprocess.nodeChildProcess;
  if (dieWithParent) killOnExit(child);

  const output = { stdout: '', stderr: '' };
  /** @type {unknown[]} */
  const messages = [];
  const changes = new EventEmitter().setMaxListeners(0);
  for (const stream of ['stdout', 'stderr']) {
    child[stream].setEncoding('utf8').on('data', (text) => {
      output[stream] += text;
      changes.emit('change');
    });
  }
  child.on('message', (message) => {
    messages.push(message);
    changes.emit('change');
  });

  /** @type {Promise<Ending>} */
  const ended = subprocess.then((result) => {
    if (child.pid === undefined) throw result;
    return { code: child.exitCode, ...output };
  });
  const when = (expected, find) =>
    new Promise((resolve, reject) => {
      const look = () => {
        const found = find();
        if (found === undefined) return;
        changes.off('change', look);
        resolve(found);
      };
      changes.on('change', look);
      look();
      ended.then(({ code, stdout, stderr }) => {
        reject(
          new Error(`${command} ended with ${child.signalCode ?? code} before ${expected}:\n${stdout}\n${stderr}`),
        );
      }, reject);
    });

  return {
    /** Its `stdin` exists only with `stdin: 'pipe'`. */
    child,
    /** Resolves when the program has ended and its output was read. Rejects only if it could not start. */
    ended,
    /** What the program has sent so far, with `ipc: true`. */
    messages,
    /**
     * Resolves with the match once the output matches. Rejects if the program ends first.
     * @type {(stream: 'stdout' | 'stderr', pattern: RegExp) => Promise<RegExpMatchArray>}
     */
    until: (stream, pattern) => when(pattern, () => output[stream].match(pattern) ?? undefined),
    /**
     * Resolves with the first message that matches, even an earlier one. Rejects if the program ends first.
     * @type {<M>(wanted: (message: M) => boolean) => Promise<M>}
     */
    message: (wanted) => when('the expected message', () => messages.find(wanted)),
    /** @type {(signal: NodeJS.Signals) => void} */
    signal: (signal) => void child.kill(signal),
    /** @type {(signal?: NodeJS.Signals) => Promise<Ending>} */
    kill(signal = 'SIGKILL') {
      child.kill(signal);
      return ended;
    },
  };
}

/**
 * Returns the command prefix that makes a child die with this process, even if no exit handler runs. It is empty if the system has no `setpriv`.
 * @returns {string[]}
 */
export function dieWithParentPrefix() {
  const bound = process.platform === 'linux' && existsSync('/usr/bin/setpriv');
  return bound ? ['/usr/bin/setpriv', '--pdeathsig', 'KILL', '--'] : [];
}

const children = new Set();
let listens = false;

/** Kills a child when this process ends. */
export function killOnExit(child) {
  children.add(child);
  child.once('exit', () => children.delete(child));
  if (listens) return;
  listens = true;
  process.once('exit', () => {
    for (const one of children) one.kill('SIGKILL');
  });
}
