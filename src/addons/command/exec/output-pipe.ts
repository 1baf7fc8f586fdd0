import { Buffer } from 'node:buffer';
import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import process from 'node:process';
import type { Readable } from 'node:stream';

/** Refers to a file without opening it. Node has no constant for it. */
const O_PATH = 0o10000000;
const MADE_TOGETHER = 16;
const scratch = Buffer.allocUnsafe(64 * 1024);

/** A program stands still while its FIFO is full. Once one has come near that, all are read from their start. */
let hasFilledUp = false;

/** FIFOs that have no name and are not in use. Undefined if none can be made. */
let free: number[] | undefined;
if (process.platform === 'linux' && !process.versions.bun && !process.versions.deno) free = [];

/**
 * Carries what a program prints to one descriptor. What Node calls a pipe is a socket, and on Linux a program cannot
 * open that as `/dev/stdout` or `/dev/stderr`. So a FIFO is used there.
 */
export class OutputPipe {
  /** For `stdio` of `spawn`. */
  readonly target: number | 'pipe' = 'pipe';
  /** Whether all writers have closed it. */
  hasEnded = false;
  private readonly fifo: number | undefined;
  /** The end of the FIFO that is read, until a stream has it. */
  private reader: number | undefined;
  private stream: Readable | undefined;
  private isTargetOpen = false;
  private keep: (chunk: Uint8Array) => void = () => undefined;
  private ended: () => void = () => undefined;

  /** @throws Error: there are too many open files */
  constructor() {
    if (free?.length === 0) makeFifos(free);
    const fifo = free?.at(-1);
    if (fifo === undefined) return;
    const fd = openReader(fifo);
    try {
      this.target = openSync(`/proc/self/fd/${fifo}`, constants.O_WRONLY);
    } catch (error) {
      closeSync(fd);
      throw error;
    }
    this.isTargetOpen = true;
    this.fifo = free?.pop();
    this.reader = fd;
  }

  /** Call this once the program has started, with the stream that `spawn` has made, if any. */
  begin(own: Readable | null, keep: (chunk: Uint8Array) => void, ended: () => void): void {
    this.closeTarget();
    this.keep = keep;
    this.ended = ended;
    // Node throws away what nobody reads when the program exits.
    if (own) this.listen(own);
    else if (hasFilledUp) this.read();
  }

  /** Reads what is there, and goes on reading if more may come. Most short commands need no stream, which is costly. */
  read(): void {
    const fd = this.reader;
    if (fd === undefined) return;
    try {
      const count = readSync(fd, scratch);
      if (count > 0) this.keep(Buffer.from(scratch.subarray(0, count)));
      hasFilledUp ||= count > scratch.length / 2;
      const more = count > 0 ? readSync(fd, scratch) : 0;
      if (more > 0) this.keep(Buffer.from(scratch.subarray(0, more)));
      this.hasEnded = more === 0;
    } catch {
      // It is empty, and somebody may still write.
    }
    if (this.hasEnded) closeSync(fd);
    else this.listen(new Socket({ fd, writable: false }));
    this.reader = undefined;
  }

  private listen(stream: Readable): void {
    this.stream = stream.on('error', () => undefined).on('data', this.keep);
    stream.on('end', () => {
      this.hasEnded = true;
      this.ended();
    });
  }

  close(): void {
    const isUnused = this.hasEnded || this.isTargetOpen;
    this.closeTarget();
    this.stream?.destroy();
    if (this.reader !== undefined) closeSync(this.reader);
    if (this.fifo === undefined) return;
    if (isUnused && free) free.push(this.fifo);
    else closeSync(this.fifo);
  }

  private closeTarget(): void {
    if (this.isTargetOpen) closeSync(this.target as number);
    this.isTargetOpen = false;
  }
}

const openReader = (fifo: number): number =>
  openSync(`/proc/self/fd/${fifo}`, constants.O_RDONLY | constants.O_NONBLOCK);

function makeFifos(fifos: number[]): void {
  let folder: string | undefined;
  try {
    folder = mkdtempSync(`${tmpdir()}/rearguard-`);
    const paths = Array.from({ length: MADE_TOGETHER }, (_, number) => `${folder}/${number}`);
    execFileSync('mkfifo', paths, { stdio: 'ignore', env: { PATH: `/usr/bin:/bin:${process.env.PATH}` } });
    for (const path of paths) fifos.push(openSync(path, O_PATH));
    closeSync(openReader(fifos[0] as number));
  } catch (error) {
    if (/^(EMFILE|ENFILE|EAGAIN|ENOMEM)$/.test(`${(error as NodeJS.ErrnoException).code}`)) throw error;
    // There is no temporary folder, no `mkfifo` or no `/proc`.
    free = undefined;
  } finally {
    if (folder !== undefined) removeFolder(folder);
  }
}

/** File by file, because to read the folder takes a descriptor, and there may be none left. */
function removeFolder(folder: string): void {
  for (let number = 0; number < MADE_TOGETHER; number++) rmSync(`${folder}/${number}`, { force: true });
  rmSync(folder, { recursive: true, force: true });
}
