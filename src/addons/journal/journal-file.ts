import {
  closeSync,
  existsSync,
  fdatasync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readSync,
  renameSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { JournalError } from './journal-error.js';
import type { Lock } from './journal-lock.js';

/** The calls of `node:fs` that a journal makes. Tests put a disk in their place that is full or loses its power. */
export interface Disk {
  closeSync(file: number): void;
  existsSync(path: string): boolean;
  fdatasync(file: number, done: (error: Error | null) => void): void;
  fsyncSync(file: number): void;
  fstatSync(file: number): { readonly size: number };
  ftruncateSync(file: number, size: number): void;
  openSync(path: string, flags: string, mode?: number): number;
  readSync(file: number, into: Uint8Array, offset: number, length: number, position: number): number;
  renameSync(from: string, to: string): void;
  writeSync(file: number, bytes: Uint8Array, offset: number, length: number, position: number): number;
}

export const DISK: Disk = {
  closeSync,
  existsSync,
  fdatasync,
  fsyncSync,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  renameSync,
  writeSync,
};

/** Receives a line: its bytes without the line break, and its place in the file. Returns false to stop. */
export type VisitLine = (bytes: Uint8Array, start: number, end: number, offset: number) => boolean;

/** How much is read at a time. It takes some milliseconds to look through. */
const BLOCK = 1 << 20;
const NEWLINE = 0x0a;
/** Node takes less than 2 GiB in one call. */
const MAX_WRITE = 1 << 30;

/** Reads the lines of a file, block by block. */
export class LineReader {
  /** Where the next line begins. */
  offset = 0;
  private block = new Uint8Array(0);
  private readonly disk: Pick<Disk, 'readSync'>;
  private readonly file: number;
  readonly end: number;

  constructor(disk: Pick<Disk, 'readSync'>, file: number, from: number, end: number) {
    this.disk = disk;
    this.file = file;
    this.offset = from;
    this.end = end;
  }

  /** Returns bytes of the file, wherever the reader stands. */
  bytes(count: number, from = 0): Uint8Array {
    const bytes = new Uint8Array(count);
    return bytes.subarray(0, this.disk.readSync(this.file, bytes, 0, count, from));
  }

  /** For a visitor: the line at this place is the next one again. */
  stopAt(offset: number): false {
    this.offset = offset;
    return false;
  }

  /** Reads one block and gives its whole lines to `visit`. Returns false if no whole line is left, or `visit` stopped. */
  readBlock(visit: VisitLine): boolean {
    if (this.block.length === 0) this.block = new Uint8Array(Math.min(BLOCK, this.end - this.offset));
    for (;;) {
      const { block, offset } = this;
      const wanted = Math.min(block.length, this.end - offset);
      const count = wanted > 0 ? this.disk.readSync(this.file, block, 0, wanted, offset) : 0;
      const bytes = block.subarray(0, count);
      let start = 0;
      for (let end = bytes.indexOf(NEWLINE); end >= 0; end = bytes.indexOf(NEWLINE, start)) {
        this.offset = offset + end + 1;
        const goesOn = visit(bytes, start, end, offset + start);
        start = end + 1;
        if (!goesOn) return false;
      }
      if (start > 0) return true;
      if (count < block.length || count === 0) return false;
      // The line is longer than the block.
      this.block = new Uint8Array(2 * block.length);
    }
  }
}

/** Sees to it that a new or renamed file is found after a power loss. */
export function syncFolder(disk: Disk, path: string): void {
  // Windows does not open folders, and needs nothing of this kind.
  if (process.platform === 'win32') return;
  const folder = disk.openSync(dirname(path), 'r');
  disk.fsyncSync(folder);
  disk.closeSync(folder);
}

interface Waiting {
  readonly end: number;
  stored(): void;
}

/** An open journal file: appends text, and sees to it that the disk has it in time. */
export class JournalFile {
  /** The file as the user calls it, for messages, and where it is. */
  readonly path: string;
  readonly real: string;
  size: number;
  /** How much of the file the disk has for sure. */
  synced = 0;
  private readonly disk: Disk;
  readonly file: number;
  readonly lock: Lock;
  private readonly syncMs: number | 'always';
  private readonly failed: (error: JournalError) => void;
  private readonly waiting: Waiting[] = [];
  private timer: ReturnType<typeof setTimeout> | undefined;
  private isSyncing = false;
  /** A sync fell due during another one. */
  private isDue = false;
  private isClosed = false;
  private whenSynced: (() => void) | undefined;

  /** `failed` is called if the disk does not take what was appended. */
  constructor(
    path: string,
    real: string,
    disk: Disk,
    { lock, syncMs, failed }: { lock: Lock; syncMs: number | 'always'; failed: (error: JournalError) => void },
  ) {
    this.path = path;
    this.real = real;
    this.disk = disk;
    this.lock = lock;
    this.syncMs = syncMs;
    this.failed = failed;
    try {
      const isNew = !disk.existsSync(real);
      this.file = disk.openSync(real, isNew ? 'wx+' : 'r+');
      if (isNew) syncFolder(disk, real);
    } catch (error) {
      throw this.problem('cannot be opened', error);
    }
    this.size = disk.fstatSync(this.file).size;
  }

  lines(from: number, end: number = this.size): LineReader {
    return new LineReader(this.disk, this.file, from, end);
  }

  /** Drops everything after the first `size` bytes. @throws JournalError */
  truncate(size: number): void {
    this.lock.check();
    try {
      this.disk.ftruncateSync(this.file, size);
    } catch (error) {
      throw this.problem('cannot be written', error);
    }
    this.size = size;
  }

  /**
   * Appends whole lines. `stored` is called once they outlive this process: before this returns. With `syncMs: 'always'` it
   * is called later, when the disk has them.
   *
   * @throws JournalError: the disk is full, or the lock is lost. Nothing was appended
   */
  append(text: string | Uint8Array, stored?: () => void): void {
    this.write(text);
    if (this.syncMs !== 'always') {
      this.timer ??= setTimeout(() => this.sync(), this.syncMs).unref();
      return stored?.();
    }
    if (stored) this.waiting.push({ end: this.size, stored });
    this.sync();
  }

  /** Waits until the disk has everything. Only `write` and `abandon` may follow. */
  flush(done: () => void): void {
    this.whenSynced = done;
    if (!this.isSyncing) this.sync();
  }

  /** Appends whole lines that a power loss may take. @throws JournalError */
  write(text: string | Uint8Array): void {
    const bytes = typeof text === 'string' ? Buffer.from(text) : text;
    const { length } = bytes;
    this.lock.check();
    try {
      for (let done = 0; done < length; ) {
        done += this.disk.writeSync(this.file, bytes, done, Math.min(length - done, MAX_WRITE), this.size + done);
      }
    } catch (error) {
      // Part of it may have been written. If it stays, the next run cuts it off.
      try {
        this.disk.ftruncateSync(this.file, this.size);
      } catch {}
      throw this.problem('cannot be written', error);
    }
    this.size += length;
  }

  /** Closes the file at once, unless it is closed. */
  abandon(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    clearTimeout(this.timer);
    this.disk.closeSync(this.file);
  }

  private sync(): void {
    clearTimeout(this.timer);
    this.timer = undefined;
    this.isDue = this.isSyncing;
    if (this.isSyncing) return;
    this.isSyncing = true;
    const { size } = this;
    this.disk.fdatasync(this.file, (error) => {
      this.isSyncing = false;
      if (error) this.failed(this.problem('cannot be written', error));
      else this.synced = size;
      while (!error && this.waiting[0] && this.waiting[0].end <= size) this.waiting.shift()?.stored();
      // What was stored may have been the last thing to wait for: the file is being closed then.
      if (this.isSyncing) return;
      if (this.whenSynced && (error || size === this.size)) this.whenSynced();
      else if (this.whenSynced || this.isDue || this.waiting.length > 0) this.sync();
    });
  }

  problem(what: string, cause: unknown): JournalError {
    return new JournalError(this.path, `the journal ${this.path} ${what}: ${(cause as Error).message}`, { cause });
  }
}
