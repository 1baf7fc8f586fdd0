// The _preload_: the script that a worker process runs before its worker file. It ends the process when its pool is
// gone, forwards its output (see output.ts), provides `workerData`, and reports an error of a file that never gets to
// call `exposeSolver`.

import { closeSync, openSync, readFileSync } from 'node:fs';
import { Writable } from 'node:stream';
import { deserialize } from 'node:v8';
import { tryOr } from '../../utils/try-or.js';
import { WORKER_DATA_FD } from '../platform/node/descriptors.js';
import { isNonBlocking } from '../platform/node/file-status.js';
import { PROCESS_MARK, type ProcessMark } from '../platform/node/marks.js';
import type { ProcessInternals, WritableInternals } from '../platform/node/node-internals.js';
import { DEFAULT_STACK_FLAG, killSelf, type PreloadOptions } from './preload.js';
import { fdOf, forwarding, writeNotice } from './sync-writes.js';

/** `preloadFlags` defines it in front of this script. */
declare const OPTIONS: PreloadOptions & { readonly guard: string };
const { isProgram, ancestors, waitsForDebugger, hasWorkerData, forwarded, shared, guard } = OPTIONS;

// This script sets `workerData` on the module below. Bun (tested with 1.5.0) freezes the exported values of a built-in
// module when it is first imported, so an `import` here would hide that change from the worker file.
const threads = process.getBuiltinModule('node:worker_threads');
const processInternals = process as ProcessInternals;

/** Sends the pool an uncaught error that occurs before the worker runtime has taken over, and exits. */
function reportAtLoad(thrown: unknown): void {
  // The application handles uncaught errors itself, so the process lives on.
  if (process.listenerCount('uncaughtException') > 0) return;
  const error: NodeJS.ErrnoException = thrown instanceof Error ? thrown : new Error(String(thrown));
  const { name, message, stack = `${name}: ${message}`, code } = error;
  // The preload does not include `encodeError`, so it builds that format by hand: a list of errors, here only one, with
  // `code` as the only extra field, and no `links` to others such as a `cause`. `names` would also list its classes.
  const fields = new Map(typeof code === 'string' ? [['code', code]] : []);
  const part = { kind: 'error' as const, names: [name], message, stack, fields, links: new Map() };
  writeNotice({ type: 'died', error: [part], isFatal: true });
  // The pool reports the error, so exit before Node prints it as well.
  process.exit(1);
}

/** Does for Bun what `reportFatalErrors` does later: throws a rejection, so that the pool learns its reason. */
function throwAtLoad(reason: unknown): void {
  if (process.listenerCount('unhandledRejection') === 1) throw reason;
}

/**
 * Keeps the exit of this process from changing the blocking mode of the output streams that it shares with the pool. At
 * exit, Node resets each standard stream to the mode that it had at the start.
 * - If a stream is non-blocking now, the pool is asked to restore that after the exit.
 * - If it is blocking, a subprocess may rely on that, and would fail with `EAGAIN` after a change. The descriptor is
 *   replaced with `/dev/null`, so that Node cannot reset the stream.
 *
 * A step may fail, as under Node's permission model or if the worker has closed the stream. The exit must go on.
 */
function keepBlockingModes(): void {
  const nonBlocking = shared.filter((name) => isNonBlocking(fdOf(name)));
  tryOr(() => writeNotice({ type: 'exiting', nonBlocking }));
  for (const name of shared.filter((each) => !nonBlocking.includes(each))) {
    tryOr(() => closeSync(fdOf(name)));
    // A new file gets the lowest free descriptor, normally the one that was just closed.
    tryOr(() => openSync('/dev/null', 'w'));
  }
}

// Threads that this process starts run the preload as well, but the process must be prepared only once.
if (threads.isMainThread) {
  // When a worker exits, the pool kills its process group, and thereby its subprocesses. If the pool has gone first,
  // the worker must do that itself. It can tell from a new parent pid, or from the call of `orphaned`.
  let poolPid: number | undefined = process.ppid;
  const atExit = () => {
    if (process.ppid !== poolPid) killSelf();
  };
  process.on('exit', atExit);
  const orphaned = () => {
    poolPid = undefined;
    // Move the listener to the end, so that the application's exit handlers run before the kill.
    process.off('exit', atExit).on('exit', atExit);
  };
  const endReportsAtLoad = () =>
    process.off('uncaughtExceptionMonitor', reportAtLoad).off('unhandledRejection', throwAtLoad);
  const mark: ProcessMark = { isProgram, ancestors, orphaned, endReportsAtLoad };
  Reflect.set(process, Symbol.for(PROCESS_MARK), mark);
  // Remove this script and the flag before it from `execArgv`, which processes that the worker forks would inherit.
  const at = process.execArgv.findIndex((flag) => flag.startsWith('data:') && flag.includes(PROCESS_MARK));
  if (at > 0) process.execArgv.splice(at - 1, 2);
  // If the worker passes `execArgv` to a thread, Node rejects V8 flags such as this one. See
  // test/upstream/worker-inherits-flags-it-refuses.sh.
  if (process.execArgv[0] === DEFAULT_STACK_FLAG) process.execArgv.shift();
  // Replace each forwarded stream without reading `process[name]`. Node creates its own stream on the first read, which
  // would make the pipe non-blocking for every process that shares it.
  for (const name of forwarded) {
    const stream = Object.assign(new Writable(), forwarding(name));
    // Like Node's stream, it remains usable after a `pipeline` has ended or destroyed it.
    stream.on('close', (stream as WritableInternals)._undestroy);
    Object.defineProperty(process, name, { get: () => stream });
  }
  if (shared.length > 0) {
    // `keepBlockingModes` must run after all exit handlers, which may still print. A microtask does that at a natural
    // end, and `reallyExit` in `process.exit`. `_exiting` rules out an `exit` event that the application has only
    // emitted.
    process.on('exit', () => {
      if (processInternals._exiting) queueMicrotask(keepBlockingModes);
    });
    const { reallyExit } = processInternals;
    processInternals.reallyExit = (code) => {
      keepBlockingModes();
      reallyExit(code);
    };
  }
  // A service manager may signal all processes of a service. It is the pool that ends its workers.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined);
  process.once('uncaughtExceptionMonitor', reportAtLoad);
  // Let the worker file import `workerData` from `node:worker_threads`, as it would in a thread.
  if (hasWorkerData) {
    Reflect.set(threads, 'workerData', deserialize(readFileSync(WORKER_DATA_FD)));
    closeSync(WORKER_DATA_FD);
    process.getBuiltinModule('node:module').syncBuiltinESMExports();
  }
  if (process.versions.bun) process.on('unhandledRejection', throwAtLoad);
  // The guard thread kills this process after the pool has gone, even if a task blocks the main thread.
  new threads.Worker(guard, { eval: true, execArgv: [], env: {}, name: 'rearguard guard' }).unref();
  // An application's `--require` or `--import` script runs before this one, and may have given Node's own stream to
  // `console` or a logger. Find that stream, and make it forward too.
  for (const name of forwarded) {
    const stream = processInternals._getActiveHandles().find(({ fd }) => fd === process[name].fd) as
      | Writable
      | undefined;
    if (stream) Object.assign(stream, forwarding(name));
    // If it still waits for a slow reader, new writes would queue behind the pending ones. Divert them to the new
    // stream, unless the application has replaced `write`.
    if (stream?.writableLength && !Object.hasOwn(stream, 'write')) stream.write = stream.write.bind(process[name]);
  }
  // With `--inspect-brk` or `--inspect-wait`, wait for the debugger only now that the guard is running.
  const inspector = waitsForDebugger && process.getBuiltinModule('node:inspector');
  // Unless the inspector is open already, open it on the default port and host. `true` waits for a client.
  if (inspector && !inspector.url()) inspector.open(undefined, undefined, true);
}
