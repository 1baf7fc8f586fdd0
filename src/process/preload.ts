// The script that a worker process runs before any file of the application. It ends the process when its pool is gone,
// and reports an error of a file that never gets to call `exposeSolver`.

import { EMPTY_HEADER } from '../platform/node/framing.js';
import { LIFELINE_FD, PROCESS_MARK, UP_FD, WORKER_DATA_FD } from '../platform/node/marks.js';
import { isNode } from '../platform/node/runtime.js';

/** Whether a worker process leads a process group, which contains its subprocesses. Windows has none. */
export const HAS_GROUP: boolean = process.platform !== 'win32';

/** Gives a process the default stack size of a thread. */
export const DEFAULT_STACK_FLAG = '--stack-size=4096';

/** Time that a worker process has to run its teardown after its parent has exited, in ms. */
const ORPHAN_GRACE_MS = 1_000;

/** Name of the listener that reports an error while the file of the worker is loaded. */
const AT_LOAD = 'rearguardAtLoad';

/**
 * The Deno arguments that run a file as Node would. Deno's own translation of Node flags does not support a preload.
 */
const RUN_IN_DENO = ['run', '--allow-all', '--unstable-bare-node-builtins', '--unstable-detect-cjs'];

interface PreloadOptions {
  /** Whether the worker file is also the entry point of the parent process. */
  readonly isProgram: boolean;
  /** See `startupChain`. */
  readonly ancestors: readonly string[];
  readonly waitsForDebugger: boolean;
  readonly hasWorkerData: boolean;
}

/** The last flags before the file of a worker: they run the preload. */
export const preloadFlags = (options: PreloadOptions): readonly string[] => [
  ...(process.versions.deno ? RUN_IN_DENO : []),
  isNode() ? '--import' : '--preload',
  `data:text/javascript,${encodeURIComponent(preload(options))}`,
];

/** Removes the preload's error listener, because the worker runtime reports errors from now on. */
export function endReportsAtLoad(): void {
  const event = 'uncaughtExceptionMonitor';
  for (const listener of process.rawListeners(event)) {
    const { name, listener: once } = listener as { name: string; listener?: { name: string } };
    if ((once?.name ?? name) === AT_LOAD) process.removeListener(event, listener as () => void);
  }
}

/** Kills a worker process from within, with its group. */
const KILL = `process.kill(${HAS_GROUP ? '-' : ''}process.pid, 'SIGKILL')`;

/** Kills the worker after its parent exits. It runs in a dedicated thread, because the main thread may be blocked. */
const GUARD = `
const { Socket } = require('node:net');
const end = () => setTimeout(() => ${KILL}, ${ORPHAN_GRACE_MS});
new Socket({ fd: ${LIFELINE_FD} }).on('error', () => {}).on('close', end).resume();
`;

/**
 * The script is a string, because in a bundle there is no file of this library to start with. It needs neither files
 * nor flags of the application.
 */
const preload = ({ isProgram, ancestors, waitsForDebugger, hasWorkerData }: PreloadOptions): string => `
import { Buffer } from 'node:buffer';
import { closeSync, readFileSync, writeSync } from 'node:fs';
import { deserialize, serialize } from 'node:v8';

// Bun fixes the exports of a built-in module when it is first imported, so this one is not imported.
const threads = process.getBuiltinModule('node:worker_threads');
const { isMainThread, Worker } = threads;

function ${AT_LOAD}(thrown) {
  if (process.listenerCount('uncaughtException') > 0) return;
  const { name, message, stack, code } = thrown instanceof Error ? thrown : new Error(String(thrown));
  const fields = new Map(typeof code === 'string' ? [['code', code]] : []);
  const part = { kind: 'error', names: [name], message, stack, fields, links: new Map() };
  const frame = serialize({ rearguard: { type: 'died', error: [part], isFatal: true } });
  const bytes = Buffer.concat([Buffer.from('${EMPTY_HEADER.toString('hex')}', 'hex'), frame]);
  bytes.writeUInt32LE(frame.length);
  writeSync(${UP_FD}, bytes);
  process.exit(1);
}

// The threads of this process run the preload as well.
if (isMainThread) {
  // The pool kills the group of a worker that has ended. Without a pool, the worker does it, after all other exit
  // handlers.
  let pool = process.ppid;
  const atExit = () => process.ppid === pool || ${KILL};
  process.on('exit', atExit);
  const orphaned = () => {
    pool = undefined;
    process.off('exit', atExit).on('exit', atExit);
  };
  process[Symbol.for('${PROCESS_MARK}')] = { isProgram: ${isProgram}, ancestors: ${JSON.stringify(ancestors)}, orphaned };
  // Other processes that are started from here do not need it.
  const at = process.execArgv.findIndex((flag) => flag.startsWith('data:text/javascript,') && flag.includes('${AT_LOAD}'));
  if (at > 0) process.execArgv.splice(at - 1, 2);
  // Node would reject it in the flags of a thread.
  if (process.execArgv[0] === '${DEFAULT_STACK_FLAG}') process.execArgv.shift();
  // Node queues output while a pipe is full, and a result would overtake it. The streams are created on first use.
  for (const name of process.versions.bun || process.versions.deno ? [] : ['stdout', 'stderr']) {
    const { get } = Object.getOwnPropertyDescriptor(process, name);
    if (get) Object.defineProperty(process, name, {
      get() {
        Object.defineProperty(process, name, { get });
        process[name]._handle?.setBlocking?.(true);
        return process[name];
      },
    });
  }
  // A service manager may signal all processes of a service. It is the pool that ends its workers.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined);
  process.once('uncaughtExceptionMonitor', ${AT_LOAD});
  if (${hasWorkerData}) {
    threads.workerData = deserialize(readFileSync(${WORKER_DATA_FD}));
    closeSync(${WORKER_DATA_FD});
    process.getBuiltinModule('node:module').syncBuiltinESMExports();
  }
  // Bun ends over a rejection without telling the listeners for errors.
  if (process.versions.bun) process.on('unhandledRejection', (reason) => {
    if (process.listenerCount('unhandledRejection') === 1) throw reason;
  });
  new Worker(${JSON.stringify(GUARD)}, { eval: true, execArgv: [], env: {}, name: 'rearguard guard' }).unref();
  const inspector = ${waitsForDebugger} && process.getBuiltinModule('node:inspector');
  if (inspector && !inspector.url()) inspector.open(undefined, undefined, true);
}
`;
