// The script that a worker process runs before any file of the application. It ends the process when its pool is gone,
// and reports an error of a file that never gets to call `exposeSolver`.

import { Buffer } from 'node:buffer';
import { closeSync, readFileSync, writeSync } from 'node:fs';
import { deserialize, serialize } from 'node:v8';
import { EMPTY_HEADER } from '../platform/node/framing.js';
import { PROCESS_MARK, type ProcessMark, UP_FD, WORKER_DATA_FD } from '../platform/node/marks.js';
import type { Envelope } from '../protocol/handshake.js';
import { DEFAULT_STACK_FLAG, killSelf, type PreloadOptions } from './preload.js';

/** `preloadFlags` defines it in front of this script. */
declare const OPTIONS: PreloadOptions & { readonly guard: string };
const { isProgram, ancestors, waitsForDebugger, hasWorkerData, guard } = OPTIONS;

// Bun fixes the exports of a built-in module when it is first imported, so this one is not imported.
const threads = process.getBuiltinModule('node:worker_threads');

function reportAtLoad(thrown: unknown): void {
  if (process.listenerCount('uncaughtException') > 0) return;
  const error: NodeJS.ErrnoException = thrown instanceof Error ? thrown : new Error(String(thrown));
  const { name, message, stack = `${name}: ${message}`, code } = error;
  const fields = new Map(typeof code === 'string' ? [['code', code]] : []);
  const part = { kind: 'error' as const, names: [name], message, stack, fields, links: new Map() };
  const frame = serialize({ rearguard: { type: 'died', error: [part], isFatal: true } } satisfies Envelope);
  const bytes = Buffer.concat([EMPTY_HEADER, frame]);
  bytes.writeUInt32LE(frame.length);
  writeSync(UP_FD, bytes);
  process.exit(1);
}

// The threads of this process run the preload as well.
if (threads.isMainThread) {
  // The pool kills the group of a worker that has ended. Without a pool, the worker does it, after all other exit
  // handlers.
  let pool: number | undefined = process.ppid;
  const atExit = () => process.ppid === pool || killSelf();
  process.on('exit', atExit);
  const orphaned = () => {
    pool = undefined;
    process.off('exit', atExit).on('exit', atExit);
  };
  const endReportsAtLoad = () => process.off('uncaughtExceptionMonitor', reportAtLoad);
  const mark: ProcessMark = { isProgram, ancestors, orphaned, endReportsAtLoad };
  Reflect.set(process, Symbol.for(PROCESS_MARK), mark);
  // Other processes that are started from here do not need it.
  const at = process.execArgv.findIndex((flag) => flag.startsWith('data:') && flag.includes(PROCESS_MARK));
  if (at > 0) process.execArgv.splice(at - 1, 2);
  // Node would reject it in the flags of a thread.
  if (process.execArgv[0] === DEFAULT_STACK_FLAG) process.execArgv.shift();
  // Node queues output while a pipe is full, and a result would overtake it. The streams are created on first use.
  for (const name of process.versions.bun || process.versions.deno ? [] : ['stdout', 'stderr']) {
    const { get } = Object.getOwnPropertyDescriptor(process, name) ?? {};
    if (!get) continue;
    Object.defineProperty(process, name, {
      get() {
        Object.defineProperty(process, name, { get });
        const stream = get.call(process);
        stream._handle?.setBlocking?.(true);
        return stream;
      },
    });
  }
  // A service manager may signal all processes of a service. It is the pool that ends its workers.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined);
  process.once('uncaughtExceptionMonitor', reportAtLoad);
  if (hasWorkerData) {
    Reflect.set(threads, 'workerData', deserialize(readFileSync(WORKER_DATA_FD)));
    closeSync(WORKER_DATA_FD);
    process.getBuiltinModule('node:module').syncBuiltinESMExports();
  }
  // Bun ends over a rejection without telling the listeners for errors.
  if (process.versions.bun) {
    process.on('unhandledRejection', (reason) => {
      if (process.listenerCount('unhandledRejection') === 1) throw reason;
    });
  }
  new threads.Worker(guard, { eval: true, execArgv: [], env: {}, name: 'rearguard guard' }).unref();
  const inspector = waitsForDebugger && process.getBuiltinModule('node:inspector');
  if (inspector && !inspector.url()) inspector.open(undefined, undefined, true);
}
