import { Buffer } from 'node:buffer';
import { closeSync, fstatSync, ftruncateSync, openSync, readSync, rmSync, statSync, writeSync } from 'node:fs';

/**
 * A file that a run writes incrementally. It is not modified before the first write, by which time the run holds the
 * journal's lock.
 */
export interface OutputFile {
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
const LINE_FEED = 0x0a;

/**
 * Appends to a file that may also hold what others wrote, as after `>>`.
 *
 * A kill can leave a chunk partially written. So each chunk is first copied to a write-ahead log. The
 * next run truncates the file only if it ends with a prefix of the logged chunk at the logged offset. The journal then
 * delivers the chunk again.
 */
export class AppendedFile implements OutputFile {
  private readonly fd: number;
  private readonly wal: WriteAheadLog | undefined;
  private walFd: number | undefined;

  /** @param fd - is not closed by this class */
  constructor(fd: number, wal: WriteAheadLog | undefined) {
    this.fd = fd;
    this.wal = wal;
  }

  write(chunk: string | Uint8Array): void {
    const bytes = bytesOf(chunk);
    if (this.wal && this.walFd === undefined) {
      this.repair(this.wal);
      this.walFd = openSync(this.wal.path, 'w', 0o600);
    }
    const { size } = fstatSync(this.fd);
    if (this.walFd !== undefined) {
      writeAll(this.walFd, bytes, WAL_HEADER_BYTES);
      writeAll(this.walFd, new Uint8Array(Float64Array.of(size, bytes.length).buffer), 0);
    }
    append(this.fd, bytes, size);
  }

  close(): void {
    if (!this.wal || this.walFd === undefined) return;
    closeSync(this.walFd);
    rmSync(this.wal.path, { force: true });
  }

  private repair({ path, isResumed }: WriteAheadLog): void {
    let { size } = fstatSync(this.fd);
    // The shell opened the descriptor write-only, so the file must be reopened to read it.
    const own = (at: number, length: number) => readIfPossible(`/dev/fd/${this.fd}`, at, length);
    const head = isResumed ? readIfPossible(path, 0, WAL_HEADER_BYTES) : undefined;
    if (head?.length === WAL_HEADER_BYTES) {
      const [offset = 0, length = 0] = new Float64Array(Uint8Array.from(head).buffer);
      const written = size - offset;
      const logged = written > 0 && written < length ? readIfPossible(path, WAL_HEADER_BYTES, written) : undefined;
      if (logged && own(offset, written)?.equals(logged)) {
        ftruncateSync(this.fd, offset);
        size = offset;
      }
    }
    // Terminate another writer's incomplete line, so that it does not merge with the first line of this run.
    if (size > 0 && (own(size - 1, 1)?.[0] ?? LINE_FEED) !== LINE_FEED) append(this.fd, bytesOf('\n'), size);
  }
}

/**
 * A file that holds exactly the output of this run, starting with the results replayed from earlier runs. Existing
 * content is compared with the output, and is rewritten only from the first difference.
 */
export class ReplayedFile implements OutputFile {
  private readonly path: string;
  private readonly fd: number;
  private readonly warn: (message: string) => void;
  /** Number of bytes verified or written so far. */
  private offset = 0;
  private isComparing = true;

  /**
   * @param warn - called with a message when existing content is replaced
   * @throws Error: it cannot be opened, or is not a regular file
   */
  constructor(path: string, warn: (message: string) => void) {
    if (statSync(path, { throwIfNoEntry: false })?.isFile() === false) throw new Error('it is not a regular file');
    this.path = path;
    this.fd = openSync(path, 'a+');
    this.warn = warn;
  }

  write(chunk: string | Uint8Array): void {
    const bytes = bytesOf(chunk);
    let same = 0;
    if (this.isComparing) {
      const old = read(this.fd, this.offset, bytes.length);
      if (old.equals(bytes.subarray(0, old.length))) same = old.length;
      else while (old[same] === bytes[same]) same++;
      this.offset += same;
      if (same < bytes.length) this.stopComparing();
    }
    append(this.fd, bytes.subarray(same), this.offset);
    this.offset += bytes.length - same;
  }

  /** @throws Error: another process modified the file during the run */
  finish(): void {
    if (this.isComparing) this.stopComparing();
    const now = statSync(this.path, { throwIfNoEntry: false });
    if (now?.ino === fstatSync(this.fd).ino && now.size === this.offset) return;
    throw new Error(`${this.path} was changed during the run: use --resume to rewrite it from the journal`);
  }

  close(): void {
    closeSync(this.fd);
  }

  private stopComparing(): void {
    this.isComparing = false;
    if (fstatSync(this.fd).size <= this.offset) return;
    ftruncateSync(this.fd, this.offset);
    this.warn(`${this.path} differed from the journal after ${this.offset} bytes, and will be rewritten from there`);
  }
}

/** Appends to a file of the given size. A partial write is rolled back. */
function append(fd: number, bytes: Uint8Array, size: number): void {
  let written = 0;
  try {
    while (written < bytes.length) written += writeSync(fd, bytes, written);
  } catch (error) {
    // If the size differs, another process has also written, and truncating would destroy its data.
    if (written > 0 && fstatSync(fd).size === size + written) ftruncateSync(fd, size);
    throw error;
  }
}

const bytesOf = (chunk: string | Uint8Array): Uint8Array => (typeof chunk === 'string' ? Buffer.from(chunk) : chunk);

function writeAll(fd: number, bytes: Uint8Array, offset: number): void {
  for (let at = 0; at < bytes.length; ) at += writeSync(fd, bytes, at, bytes.length - at, offset + at);
}

/** Returns fewer bytes at the end of the file. */
function read(fd: number, offset: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  return bytes.subarray(0, readSync(fd, bytes, 0, length, offset));
}

function readIfPossible(path: string, offset: number, length: number): Buffer | undefined {
  let fd: number | undefined;
  try {
    fd = openSync(path, 'r');
    return read(fd, offset, length);
  } catch {
    return undefined;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}
