// Writes a file so that a later run can continue it, even if this one is killed.

import { Buffer } from 'node:buffer';
import {
  closeSync,
  fstatSync,
  ftruncateSync,
  lstatSync,
  openSync,
  readlinkSync,
  readSync,
  rmSync,
  writeSync,
} from 'node:fs';
import { tryOr } from '../../../utils/try-or.js';
import { LINE_FEED } from '../input/lines.js';

/**
 * A file that a run writes incrementally. It is not modified before the first write, by which time the run holds the
 * journal's lock.
 */
export interface IncrementalFile {
  /** @throws Error: the chunk cannot be written. No part of it reaches the file. */
  write(chunk: string | Uint8Array): void;
  /** Called when the run has written everything. */
  finish?(): void | Promise<void>;
  close(): void;
}

/** A side file in which a run with a journal records each chunk of output before appending it. */
interface WriteAheadLog {
  readonly path: string;
  /** Whether an earlier run of the same job may have left a log. */
  readonly isResumed: boolean;
}

/** The log begins with the offset and the length of its chunk, as two doubles. */
const WAL_HEADER_BYTES = 16;

/**
 * Appends to a file that may also hold what others wrote, as after `>>`.
 *
 * A kill can leave a chunk partially written. So each chunk is first copied to a write-ahead log. The
 * next run truncates the file only if it ends with a prefix of the logged chunk at the logged offset. The journal then
 * delivers the chunk again.
 */
export class AppendedFile implements IncrementalFile {
  private readonly fd: number;
  private readonly wal: WriteAheadLog;
  private walFd: number | undefined;

  /** @param fd - is not closed by this class */
  constructor(fd: number, wal: WriteAheadLog) {
    this.fd = fd;
    this.wal = wal;
  }

  write(chunk: string | Uint8Array): void {
    const bytes = toBytes(chunk);
    this.log(bytes);
    appendWhole(this.fd, bytes);
  }

  close(): void {
    // If this run has opened no log, any log of an earlier run stays, because the file has not been repaired yet.
    if (this.walFd === undefined) return;
    closeSync(this.walFd);
    rmSync(this.wal.path, { force: true });
  }

  /** Records a chunk in the write-ahead log, and then the header: the offset of the chunk in the file, and its length. */
  private log(bytes: Uint8Array): void {
    const { wal } = this;
    // The repair comes first, because it reads the old log, which opening with 'w' empties.
    if (this.walFd === undefined) this.repair(wal);
    try {
      this.walFd ??= openSync(wal.path, 'w', 0o600);
      writeAll(this.walFd, bytes, WAL_HEADER_BYTES);
      writeAll(this.walFd, new Uint8Array(Float64Array.of(fstatSync(this.fd).size, bytes.length).buffer), 0);
    } catch (error) {
      throw writeError(wal.path, error);
    }
  }

  /**
   * Removes the _torn_ chunk that a killed run has written only in part, and makes the file end with a complete line.
   */
  private repair({ path, isResumed }: WriteAheadLog): void {
    let { size } = fstatSync(this.fd);
    // The shell opened the descriptor write-only, so the file must be reopened to read it.
    const readOutput = (at: number, length: number) => readIfPossible(`/dev/fd/${this.fd}`, at, length);
    // If the journal is new, any log at this path belongs to another job, and is ignored.
    const header = isResumed ? readIfPossible(path, 0, WAL_HEADER_BYTES) : undefined;
    // A complete header tells where an earlier run began to append its last chunk, and how long that chunk is.
    if (header?.length === WAL_HEADER_BYTES) {
      const [offset = 0, length = 0] = new Float64Array(Uint8Array.from(header).buffer);
      const written = size - offset;
      const isTorn = written > 0 && written < length;
      const logged = isTorn ? readIfPossible(path, WAL_HEADER_BYTES, written) : undefined;
      // Cut off the end of the file only if it equals the start of the logged chunk. Other bytes are someone else's.
      if (logged && readOutput(offset, written)?.equals(logged)) {
        ftruncateSync(this.fd, offset);
        size = offset;
      }
    }
    // Terminate another writer's incomplete line, so that it does not merge with the first line of this run.
    // If the last byte cannot be read, the line is assumed to be complete.
    if (size > 0 && (readOutput(size - 1, 1)?.[0] ?? LINE_FEED) !== LINE_FEED) appendWhole(this.fd, '\n');
  }
}

/**
 * Appends a chunk to a file. A partial write is rolled back.
 *
 * @param path - names the file in errors, unless it is standard output
 */
export function appendWhole(fd: number, chunk: string | Uint8Array, path?: string): void {
  const bytes = toBytes(chunk);
  const { size } = fstatSync(fd);
  let written = 0;
  try {
    while (written < bytes.length) written += writeSync(fd, bytes, written);
  } catch (error) {
    // Undo the partial write only if the file has grown by exactly those bytes. Otherwise another process has also
    // written, and truncating would destroy its data.
    if (written > 0 && fstatSync(fd).size === size + written) ftruncateSync(fd, size);
    // Only Linux reveals to which file the shell has redirected the output.
    throw writeError(path ?? tryOr(() => readlinkSync(`/proc/self/fd/${fd}`)) ?? 'standard output', error);
  }
}

/** Node's error for a failed write, as on a full disk, does not name the file. */
export const writeError = (name: string, cause: unknown): Error =>
  new Error(`cannot write ${name}: ${(cause as Error).message}`, { cause });

/** Returns the first of `path`, `path.2`, `path.3`… that is free. Even a dangling link takes its name. */
export function unusedPath(path: string): string {
  let unused = path;
  for (let count = 2; tryOr(() => lstatSync(unused)); count++) unused = `${path}.${count}`;
  return unused;
}

export const toBytes = (chunk: string | Uint8Array): Uint8Array =>
  typeof chunk === 'string' ? Buffer.from(chunk) : chunk;

function writeAll(fd: number, bytes: Uint8Array, offset: number): void {
  for (let at = 0; at < bytes.length;) at += writeSync(fd, bytes, at, bytes.length - at, offset + at);
}

/** Returns fewer bytes at the end of the file. */
function readIfPossible(path: string, offset: number, length: number): Buffer | undefined {
  const fd = tryOr(() => openSync(path, 'r'));
  if (fd === undefined) return undefined;
  const bytes = Buffer.allocUnsafe(length);
  const read = tryOr(() => bytes.subarray(0, readSync(fd, bytes, 0, length, offset)));
  closeSync(fd);
  return read;
}
