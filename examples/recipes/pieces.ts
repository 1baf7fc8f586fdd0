import { createReadStream, type Stats } from 'node:fs';
import { stat } from 'node:fs/promises';

const SEARCH_BYTES = 16 * 1024;

/** The bytes of a file from `from` (included) to `to` (excluded). */
export interface Piece {
  readonly path: string;
  readonly from: number;
  readonly to: number;
}

/** Returns the file's metadata. Rejects unless it is an uncompressed, regular file. */
export async function statPlainFile(path: string): Promise<Stats> {
  const stats = path === '-' ? undefined : await stat(path);
  if (!stats?.isFile()) {
    throw new Error(`${path} is not a regular file, so it has no byte ranges: read it in chunks`);
  }
  if (path.endsWith('.gz')) {
    throw new Error(`${path} is compressed: decompress it first, or read it in chunks`);
  }
  return stats;
}

/** Splits a regular file into pieces of about `bytes` bytes, each of whole lines. */
export async function* pieces(path: string, bytes: number): AsyncGenerator<Piece> {
  const stats = await statPlainFile(path);
  for (let from = 0; from < stats.size;) {
    const to = await endOfLine(path, from + bytes, stats.size);
    yield { path, from, to };
    from = to;
  }
}

/** Reads a piece. Rejects if the file ends before the piece does. */
export async function readPiece({ path, from, to }: Piece): Promise<Buffer> {
  const length = to - from;
  const input = createReadStream(path, { start: from, end: to - 1, highWaterMark: length });
  const bytes = Buffer.concat(await input.toArray());
  if (bytes.length < length) {
    throw new Error(`${path} was truncated during the job: expected at least ${to} bytes`);
  }
  return bytes;
}

/** Returns the offset after the first line feed from `start` on, or `size` if there is none. */
async function endOfLine(path: string, start: number, size: number): Promise<number> {
  for (let from = start; from < size; from += SEARCH_BYTES) {
    const block = await readPiece({ path, from, to: Math.min(from + SEARCH_BYTES, size) });
    const found = block.indexOf('\n');
    if (found >= 0) return from + found + 1;
  }
  return size;
}
