import { Buffer } from 'node:buffer';
import { closeSync, createReadStream, openSync, readSync, statSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { fileVersion } from '../../../platform/node/worker-file.js';
import { UsageError } from '../command-line.js';
import { openStdin } from './redirect-stdio.js';
import { statOf } from './stat.js';

/** The conventional file name for standard input. */
export const STDIN = '-';

const CHUNK = 256 * 1024;
const LINE_FEED = 0x0a;

/**
 * Checks before the run that its files can be read.
 *
 * @throws UsageError: a file is missing, is a folder, or may not be read.
 */
export function checkInputs(files: readonly string[]): void {
  for (const file of files.filter((each) => each !== STDIN)) {
    try {
      const stats = statSync(file, { bigint: true }); // See `statOf`.
      if (stats.isDirectory()) throw new Error('is a folder');
      if (stats.isFile()) closeSync(openSync(file, 'r'));
    } catch (error) {
      throw new UsageError(`cannot read ${file}: ${(error as Error).message}`);
    }
  }
}

/**
 * @throws UsageError: there is no such file.
 */
export function checkWorkerFile(worker: URL): void {
  if (fileVersion(worker) === undefined) throw new UsageError(`Worker file not found: ${fileURLToPath(worker)}`);
}

export function openInput(file: string): Readable {
  if (file === STDIN) return openStdin();
  // File streams read in the libuv thread pool, where a blocked read on a pipe would keep the process from exiting.
  if (statOf(file)?.isFIFO()) return new Socket({ fd: openSync(file, 'r'), writable: false });
  return createReadStream(file, { highWaterMark: CHUNK });
}

/** Counts the lines of all files; undefined if one of them can be read only once. */
export function countLines(files: readonly string[]): number | undefined {
  if (files.some((file) => file === STDIN || !statOf(file)?.isFile())) return undefined;
  const buffer = Buffer.allocUnsafe(CHUNK);
  let lines = 0;
  for (const file of files) {
    const fd = openSync(file, 'r');
    let last = LINE_FEED;
    for (let length = readSync(fd, buffer); length > 0; length = readSync(fd, buffer)) {
      const chunk = buffer.subarray(0, length);
      for (let at = chunk.indexOf(LINE_FEED); at >= 0; at = chunk.indexOf(LINE_FEED, at + 1)) lines++;
      last = chunk[length - 1] as number;
    }
    if (last !== LINE_FEED) lines++;
    closeSync(fd);
  }
  return lines;
}
