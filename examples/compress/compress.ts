// The CPU-bound work. The workers and the main thread run the same function, so that their times can be compared.
import { readFileSync, statSync } from 'node:fs';
import { brotliCompressSync } from 'node:zlib';

/** Brotli's best compression handles about 1 MB per second, so a larger file would occupy a worker for long. */
const MAX_MEGABYTES = 2;

/** Returns the size of a file before and after compression. Nothing is written. */
export function compress(path: string): { bytes: number; compressed: number } {
  if (statSync(path).size > MAX_MEGABYTES * 1e6) throw new RangeError(`the file is larger than ${MAX_MEGABYTES} MB`);
  const content = readFileSync(path);
  return { bytes: content.length, compressed: brotliCompressSync(content).length };
}
