import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, rmSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import process from 'node:process';
import type { Readable } from 'node:stream';

/** Refers to a file without opening it. Node has no constant for it. */
const O_PATH = 0o10000000;
const MADE_TOGETHER = 16;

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
  private stream: Readable | undefined;
  private isTargetOpen = false;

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
    this.stream = new Socket({ fd, writable: false });
  }

  /** Call this once the program has started, with the stream that `spawn` has made, if any. */
  read(own: Readable | null): Readable {
    this.closeTarget();
    this.stream ??= own as Readable;
    return this.stream.on('error', () => undefined).on('end', () => (this.hasEnded = true));
  }

  close(): void {
    const isUnused = this.hasEnded || this.isTargetOpen;
    this.closeTarget();
    this.stream?.destroy();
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
