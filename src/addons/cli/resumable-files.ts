// Writes a file so that a later run can continue it, even if this one is killed. files.ts chooses between the two ways.

import { Buffer } from 'node:buffer';
import {
  closeSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs';
import { tryOr } from '../../utils/try-or.js';
import { LINE_FEED } from './input-lines.js';

/**
 * A file that a run writes incrementally. It is not modified before the first write, by which time the run holds the
 * journal's lock.
 */
export interface IncrementalFile {
  /** @throws Error: the chunk cannot be written. No part of it stays in the file. */
  write(chunk: string | Uint8Array): void;
  /** Called when the run has completed. */
  finish?(): void;
  close(): void;
}

/** A side file in which a run with a journal records each chunk of output before appending it. */
export interface WriteAheadLog {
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
  private readonly wal: WriteAheadLog | undefined;
  private walFd: number | undefined;

  /** @param fd - is not closed by this class */
  constructor(fd: number, wal?: WriteAheadLog) {
    this.fd = fd;
    this.wal = wal;
  }

  write(chunk: string | Uint8Array): void {
    const bytes = toBytes(chunk);
    // With a journal, the first write repairs what a killed run has left, and opens the write-ahead log. The repair
    // comes first, because it reads the old log, which opening with 'w' empties.
    if (this.wal && this.walFd === undefined) {
      this.repair(this.wal);
      this.walFd = openSync(this.wal.path, 'w', 0o600);
    }
    const { size } = fstatSync(this.fd);
    // If there is a log, record the chunk in it, and then the header: the offset of the chunk in the file, and its
    // length.
    if (this.walFd !== undefined) {
      writeAll(this.walFd, bytes, WAL_HEADER_BYTES);
      writeAll(this.walFd, new Uint8Array(Float64Array.of(size, bytes.length).buffer), 0);
    }
    append(this.fd, bytes, size);
  }

  close(): void {
    // If this run has opened no log, any log of an earlier run stays, because the file has not been repaired yet.
    if (!this.wal || this.walFd === undefined) return;
    closeSync(this.walFd);
    rmSync(this.wal.path, { force: true });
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
    if (size > 0 && (readOutput(size - 1, 1)?.[0] ?? LINE_FEED) !== LINE_FEED) append(this.fd, toBytes('\n'), size);
  }
}

/**
 * A file that holds exactly the output of this run, starting with the results replayed from earlier runs. Existing
 * content is compared with the output, and is rewritten only from the first difference.
 */
export class ReplayedFile implements IncrementalFile {
  private readonly path: string;
  private readonly fd: number;
  private readonly warn: (message: string) => void;
  /** Number of bytes verified or written so far. */
  private offset = 0;
  private isComparing = true;

  /**
   * @param warn - called with a message when existing content is replaced
   * @param mode - applies if the file is new
   * @throws Error: it cannot be opened, or is not a regular file
   */
  constructor(path: string, warn: (message: string) => void, mode?: number) {
    if (statSync(path, { throwIfNoEntry: false })?.isFile() === false) throw new Error('it is not a regular file');
    this.path = path;
    this.fd = openSync(path, 'a+', mode);
    this.warn = warn;
  }

  write(chunk: string | Uint8Array): void {
    const bytes = toBytes(chunk);
    // The number of bytes at the start of the chunk that the file already has. Only the rest is appended.
    let matched = 0;
    if (this.isComparing) {
      const old = readAt(this.fd, this.offset, bytes.length);
      if (old.equals(bytes.subarray(0, old.length))) {
        // All existing bytes agree. They are fewer than those of the chunk if the file ends here.
        matched = old.length;
      } else {
        // There is a difference within `old`, so this loop ends there.
        while (old[matched] === bytes[matched]) matched++;
      }
      this.offset += matched;
      // The old content differs or has ended, so everything from here on has to be written.
      if (matched < bytes.length) this.stopComparing();
    }
    append(this.fd, bytes.subarray(matched), this.offset);
    this.offset += bytes.length - matched;
  }

  /**
   * Cuts off old content that this run has not produced, and checks that the file is still in place.
   *
   * @throws Error: another process modified the file during the run
   */
  finish(): void {
    // All output has matched, but the old content may go on beyond it.
    if (this.isComparing) this.stopComparing();
    const atPath = statSync(this.path, { throwIfNoEntry: false });
    // The path must still lead to the open file, and that must end where the output does.
    if (atPath?.ino === fstatSync(this.fd).ino && atPath.size === this.offset) return;
    throw new Error(`${this.path} was changed during the run: use --resume to rewrite it from the journal`);
  }

  close(): void {
    closeSync(this.fd);
  }

  /** Switches from comparing to appending. Any old content beyond the verified bytes is cut off, with a warning. */
  private stopComparing(): void {
    this.isComparing = false;
    if (fstatSync(this.fd).size <= this.offset) return;
    truncate(this.fd, this.path, this.offset);
    this.warn(
      `Everything after byte ${this.offset} of ${this.path} was removed, because it differed from the results in ` +
        'the journal. The file is being rewritten from there, so any edits to that part are lost. Make your edits in ' +
        'a copy.',
    );
  }
}

/** Shortens a file that is open for appending. Windows refuses to do that through such a descriptor. */
export function truncate(fd: number, path: string, size: number): void {
  if (process.platform === 'win32') truncateSync(path, size);
  else ftruncateSync(fd, size);
}

/** Appends to a file of the given size. A partial write is rolled back. */
function append(fd: number, bytes: Uint8Array, size: number): void {
  let written = 0;
  try {
    while (written < bytes.length) written += writeSync(fd, bytes, written);
  } catch (error) {
    // Undo the partial write only if the file has grown by exactly those bytes. Otherwise another process has also
    // written, and truncating would destroy its data.
    if (written > 0 && fstatSync(fd).size === size + written) ftruncateSync(fd, size);
    throw error;
  }
}

const toBytes = (chunk: string | Uint8Array): Uint8Array => (typeof chunk === 'string' ? Buffer.from(chunk) : chunk);

function writeAll(fd: number, bytes: Uint8Array, offset: number): void {
  for (let at = 0; at < bytes.length;) at += writeSync(fd, bytes, at, bytes.length - at, offset + at);
}

/** Returns fewer bytes at the end of the file. */
function readAt(fd: number, offset: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  return bytes.subarray(0, readSync(fd, bytes, 0, length, offset));
}

function readIfPossible(path: string, offset: number, length: number): Buffer | undefined {
  const fd = tryOr(() => openSync(path, 'r'));
  if (fd === undefined) return undefined;
  const bytes = tryOr(() => readAt(fd, offset, length));
  closeSync(fd);
  return bytes;
}
