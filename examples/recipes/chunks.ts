import { isUtf8 } from 'node:buffer';
import { fstatSync, statSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { pipeline, type Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';

const CHUNK_BYTES = 256 * 1024;

/** Opens a file, or standard input for `-`. A file whose name ends in `.gz` is decompressed. */
export async function openInput(path: string): Promise<Readable> {
  if (path === '-') return process.stdin;
  const file = await open(path);
  const input = file.createReadStream({ highWaterMark: CHUNK_BYTES });
  if (!path.endsWith('.gz')) return input;
  // The callback can ignore errors, because they also reach the reader of the returned stream.
  return pipeline(input, createGunzip({ chunkSize: CHUNK_BYTES }), () => {});
}

/** Throws if the output is the input file, under the same name or through a link. */
export function checkOutput(path: string, inputPath: string): void {
  // An inode can be too large for a number, so it is read as a bigint.
  const exact = { bigint: true } as const;
  const input = inputPath === '-' ? fstatSync(process.stdin.fd, exact) : statSync(inputPath, exact);
  const output = statSync(path, { ...exact, throwIfNoEntry: false });
  if (output?.isFile() && output.dev === input.dev && output.ino === input.ino) {
    throw new Error(`${path} is also the input: name another file as the output`);
  }
}

/** Creates or empties the output file. Rejects if it is the input. */
export async function openOutput(path: string, inputPath: string): Promise<FileHandle> {
  checkOutput(path, inputPath);
  return open(path, 'w');
}

/** Regroups a stream of UTF-8 bytes into chunks of whole lines. */
export async function* chunks(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  // The parts of a line are joined when it ends, so that a long line is copied only once.
  let unfinished: Buffer[] = [];
  for await (const bytes of input) {
    const end = bytes.lastIndexOf('\n') + 1;
    if (end > 0) {
      yield Buffer.concat([...unfinished, bytes.subarray(0, end)]);
      unfinished = [];
    }
    if (end < bytes.length) unfinished.push(bytes.subarray(end));
  }
  if (unfinished.length > 0) yield Buffer.concat(unfinished);
}

/** The text of a line, or its bytes if they are not valid UTF-8. */
export type Line = string | Buffer;

/** Splits a chunk into lines. A line that is not valid UTF-8 does not affect the others. */
export function splitLines(chunk: Buffer): Line[] {
  if (isUtf8(chunk)) return splitText(chunk.toString()).map(trimLine);
  // Latin-1 preserves every byte, so each line of a damaged chunk can be checked separately.
  return splitText(chunk.toString('latin1')).map((line) => {
    const bytes = Buffer.from(line, 'latin1');
    return isUtf8(bytes) ? trimLine(bytes.toString()) : bytes;
  });
}

/** Splits at line feeds. Node's `readLines()` also splits at U+2028, which JSON may contain. */
function splitText(text: string): string[] {
  const parts = text.split('\n');
  if (parts.at(-1) === '') parts.pop();
  return parts;
}

/** Drops a final carriage return, and a byte order mark, which can start any line of joined files. */
function trimLine(line: string): string {
  const text = line.startsWith('\uFEFF') ? line.slice(1) : line;
  return text.endsWith('\r') ? text.slice(0, -1) : text;
}

/** Yields the lines of a stream one at a time. */
export async function* lines(input: AsyncIterable<Buffer>): AsyncGenerator<Line> {
  for await (const chunk of chunks(input)) yield* splitLines(chunk);
}
