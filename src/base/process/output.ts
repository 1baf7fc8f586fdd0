// The stdout and stderr of worker processes. In Node, who writes depends on where the stream of the pool's process
// leads:
//
//   Destination        Who writes what a worker prints   The worker's descriptor 1 or 2
//   terminal           the worker                        inherited
//   file               the worker                        inherited
//   pipe               the pool's process                the pipe, opened again on Linux, and otherwise inherited
//   socket             the pool's process                inherited
//   replaced `write`   the pool's process                a new pipe, which `pipeOutput` reads
//
// Native code, subprocesses and loggers such as pino bypass `process.stdout`, and write to the descriptor in the last
// column. In Bun and Deno, all output goes there.
//
// The arrangement solves two problems:
// - A pipe or socket splits long writes, so the lines of several workers would be torn. Such a stream is therefore
//   _forwarded_: the worker sends each write to the pool as a message (sync-writes.ts), and `writeOutput` writes it.
// - All processes that inherit a pipe or socket share its _blocking mode_. The pool needs it non-blocking, or a slow
//   reader would stop its event loop. But Node makes it blocking when it spawns a process, and that process restores
//   the mode of its start when it exits. `reopenPipe` avoids the sharing. For a socket, which cannot be opened again,
//   `unblock` repairs the mode after each start and exit. Both depend on Linux's `/proc`.
//
// No version of Node is known to do without this. See test/base/process/slow-reader.test.ts.

import { Buffer } from 'node:buffer';
import type { ChildProcess } from 'node:child_process';
import { constants, openSync } from 'node:fs';
import { type Readable, Writable } from 'node:stream';
import { isMainThread } from 'node:worker_threads';
import { tryOr } from '../../utils/try-or.js';
import { UP_FD } from '../platform/node/descriptors.js';
import { isNonBlocking, statOf } from '../platform/node/file-status.js';
import { liveDisplays } from '../platform/node/live-display.js';
import type { StdioInternals } from '../platform/node/node-internals.js';
import { isNode } from '../platform/node/runtime.js';
import type { Output } from '../protocol/handshake.js';

type StreamName = Output['stream'];

interface WorkerOutput {
  /** The entries for stdout and stderr in the `stdio` option of `spawn`. */
  readonly stdio: readonly (number | 'pipe')[];
  /** The descriptors that were opened for the worker. The caller must close them after `spawn`. */
  readonly reopened: readonly (number | undefined)[];
  /** The streams whose writes the worker sends to the pool. */
  readonly forwarded: readonly StreamName[];
  /** The forwarded streams whose blocking mode the worker shares with this process, if that mode can be read. */
  readonly shared: readonly StreamName[];
  /** The shared streams that are non-blocking now. The caller must `unblock` them after `spawn`. */
  readonly nonBlocking: readonly StreamName[];
}

/** Decides where a new worker prints, according to the table above. */
export function openOutput(): WorkerOutput {
  const names = ['stdout', 'stderr'] as const;
  const forwarded = names.filter(needsForwarding);
  const reopened = names.map(reopenPipe);
  const stdio = names.map((name, at) => reopened[at] ?? stdioOf(name));
  // The rest finds the streams whose blocking mode a worker can disturb. That concerns only pipes and sockets, which
  // are among the forwarded streams, and only if the worker gets the same descriptor, not a new or reopened pipe.
  const inherited = forwarded.filter((name) => stdio.includes(process[name].fd));
  // `isNonBlocking` returns undefined if it cannot read the mode, as on systems other than Linux.
  const shared = inherited.filter((name) => isNonBlocking(process[name].fd) !== undefined);
  const nonBlocking = shared.filter((name) => isNonBlocking(process[name].fd));
  return { stdio, reopened, forwarded, shared, nonBlocking };
}

/** Makes a pipe or socket of this process non-blocking again. */
export function unblock(name: StreamName): void {
  const handle = (process[name] as StdioInternals)._handle;
  const status = handle?.setBlocking?.(false);
  // Any status code shows that the stream has a handle with that method.
  if (status !== undefined) return;
  // If this pool itself runs in a worker process, the stream is a forwarding one, which has no handle. Opening a
  // `Socket` on the descriptor sets the mode too. Destroying it is safe, because Node never closes stdio.
  tryOr(() => new (process.getBuiltinModule('node:net').Socket)({ fd: process[name].fd, readable: false }).destroy());
}

/**
 * On Linux, opens a pipe again, which gives the new descriptor a blocking mode of its own. A full pipe can then block a
 * worker and its subprocesses without blocking this process. Returns undefined for other destinations and systems.
 */
function reopenPipe(name: StreamName): number | undefined {
  const fd = stdioOf(name);
  if (fd === 'pipe' || !isNode() || !statOf(fd)?.isFIFO()) return undefined;
  // Without `O_NONBLOCK`, opening a named pipe that has no reader would wait. `spawn` makes the descriptor blocking.
  return tryOr(() => openSync(`/proc/self/fd/${fd}`, constants.O_WRONLY | constants.O_NONBLOCK));
}

/**
 * Returns the descriptor to which a worker may write. If the application has replaced `write`, or the stream has no
 * descriptor, returns `'pipe'`: the output must then pass through the stream object, as that of a thread would.
 */
function stdioOf(name: StreamName): number | 'pipe' {
  // If the pool runs in a thread of Bun or Deno, follow that thread, which writes to the descriptors directly.
  if (!isNode() && !isMainThread) return name === 'stdout' ? 1 : 2;
  return hasReplacedWrite(name) ? 'pipe' : (process[name].fd ?? 'pipe');
}

/** Identifies where a stream leads by its inode. If that is unknown, returns the name, which no other stream has. */
function destinationOf(name: StreamName): bigint | StreamName {
  if (stdioOf(name) === 'pipe') return name;
  return statOf(process[name].fd)?.ino || name;
}

/** Whether the application, or a tool such as pm2, intercepts the `write` method of a stream. */
export function hasReplacedWrite(name: StreamName): boolean {
  if (!isNode()) return false;
  const { write, isTTY } = process[name];
  // On a terminal, `showProgress` replaces `write` too. That does not count, because worker processes erase its display
  // themselves before they print.
  return write !== Writable.prototype.write && !(isTTY && liveDisplays().size > 0);
}

/** In Node, a stream is forwarded unless a worker can write to a file, or to a device such as a terminal. */
function needsForwarding(name: StreamName): boolean {
  const fd = stdioOf(name);
  const stats = fd === 'pipe' ? undefined : statOf(fd);
  return isNode() && !stats?.isFile() && !stats?.isCharacterDevice();
}

/** Writes what a worker has forwarded, and stops reading from that worker while the stream is full. */
export function writeOutput(child: ChildProcess, { stream, chunk }: Output): void {
  // After `2>&1`, both streams lead to one pipe, where they would mix their partial writes. So only stdout is used.
  const usesStdout = stream === 'stdout' || destinationOf('stderr') === destinationOf('stdout');
  const target = usesStdout ? process.stdout : process.stderr;
  // The worker has sent each byte as one character.
  const bytes = Buffer.from(chunk as string, 'latin1');
  target.write(bytes, (error) => {
    // If the reader has gone, as after `| head`, an `error` event follows. Like `console`, keep it from being fatal.
    if (error && target.listenerCount('error') === 0) target.once('error', () => undefined);
  });
  const up = child.stdio[UP_FD] as Readable;
  const hasExited = child.exitCode !== null || child.signalCode !== null;
  // After an exit, the remaining messages must be read without a pause, because start.ts soon destroys the pipe.
  if (!target.writableNeedDrain || up.isPaused() || hasExited) return;
  // The worker writes its messages synchronously, so it waits once this pipe is full.
  up.pause();
  // An empty write calls back after the earlier ones. Unlike `drain`, it does so even if the stream fails. The original
  // method is used, because a replaced `write` may drop the callback.
  Writable.prototype.write.call(target, '', 'utf8', () => up.resume());
}

/** Copies what a worker writes to its own descriptor into a stream of this process, which stays open afterwards. */
export function pipeOutput(output: Readable, target: Writable): void {
  // Each worker adds listeners, and more than ten would cause a warning. 0 lifts that limit.
  const limit = target.getMaxListeners();
  target.setMaxListeners(0);
  output.pipe(target, { end: false });
  target.setMaxListeners(limit);
  // `pipe` pauses when `write` returns false, and waits for `drain`. A replaced `write` that redirects to another
  // stream returns false when that one is full, so `target` would never emit `drain`. Resume unless it is full itself.
  output.on('data', () => {
    if (!target.writableNeedDrain) output.resume();
  });
  output.once('close', () => output.unpipe(target));
}
