import { Buffer } from 'node:buffer';
import { closeSync, fstatSync, ftruncateSync, openSync, readSync, rmSync, statSync, writeSync } from 'node:fs';

/**
 * A file that a run writes incrementally. It is not modified before the first write, by which time the run holds the
 * journal's lock.
 */
export interface OutputFile {
  /** @throws Error: the piece cannot be written. No part of it stays in the file. */
  write(piece: string | Uint8Array): void;
  /** Called when the run has completed. */
  finish?(): void;
  close(): void;
}

/** A side file in which a run with a journal records each piece of output before appending it. */
export interface Note {
  readonly path: string;
  /** Whether an earlier run of the same job may have left a note. */
  readonly isResumed: boolean;
}

/** A note begins with the offset and the length of its piece, as two doubles. */
const NOTE_HEAD = 16;
const LINE_FEED = 0x0a;

/**
 * Appends to a file that may also hold what others wrote, as after `>>`.
 *
 * A kill can leave a piece partially written. So each piece is first copied to a note, as in a write-ahead log. The
 * next run truncates the file only if it ends with a prefix of the noted piece at the noted offset. The journal then
 * delivers the piece again.
 */
export class AppendedFile implements OutputFile {
  private readonly fd: number;
  private readonly note: Note | undefined;
  private noteFd: number | undefined;

  /** @param fd - is not closed by this class */
  constructor(fd: number, note: Note | undefined) {
    this.fd = fd;
    this.note = note;
  }

  write(piece: string | Uint8Array): void {
    const bytes = bytesOf(piece);
    if (this.note && this.noteFd === undefined) {
      this.mend(this.note);
      this.noteFd = openSync(this.note.path, 'w', 0o600);
    }
    const { size } = fstatSync(this.fd);
    if (this.noteFd !== undefined) {
      writeAll(this.noteFd, bytes, NOTE_HEAD);
      writeAll(this.noteFd, new Uint8Array(Float64Array.of(size, bytes.length).buffer), 0);
    }
    append(this.fd, bytes, size);
  }

  close(): void {
    if (!this.note || this.noteFd === undefined) return;
    closeSync(this.noteFd);
    rmSync(this.note.path, { force: true });
  }

  private mend({ path, isResumed }: Note): void {
    let { size } = fstatSync(this.fd);
    // The shell opened the descriptor write-only, so the file must be reopened to read it.
    const own = (at: number, length: number) => readIfPossible(`/dev/fd/${this.fd}`, at, length);
    const head = isResumed ? readIfPossible(path, 0, NOTE_HEAD) : undefined;
    if (head?.length === NOTE_HEAD) {
      const [offset = 0, length = 0] = new Float64Array(Uint8Array.from(head).buffer);
      const written = size - offset;
      const noted = written > 0 && written < length ? readIfPossible(path, NOTE_HEAD, written) : undefined;
      if (noted && own(offset, written)?.equals(noted)) {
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
  private readonly tell: (message: string) => void;
  /** Number of bytes verified or written so far. */
  private offset = 0;
  private isComparing = true;

  /**
   * @param tell - called with a message when existing content is replaced
   * @throws Error: it cannot be opened, or is not a regular file
   */
  constructor(path: string, tell: (message: string) => void) {
    if (statSync(path, { throwIfNoEntry: false })?.isFile() === false) throw new Error('it is not a regular file');
    this.path = path;
    this.fd = openSync(path, 'a+');
    this.tell = tell;
  }

  write(piece: string | Uint8Array): void {
    const bytes = bytesOf(piece);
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
    throw new Error(`${this.path} was changed during the run: --resume writes it again from the journal`);
  }

  close(): void {
    closeSync(this.fd);
  }

  private stopComparing(): void {
    this.isComparing = false;
    if (fstatSync(this.fd).size <= this.offset) return;
    ftruncateSync(this.fd, this.offset);
    this.tell(`${this.path} differed from the journal after ${this.offset} bytes, and is written again from there`);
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

const bytesOf = (piece: string | Uint8Array): Uint8Array => (typeof piece === 'string' ? Buffer.from(piece) : piece);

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
