// Checks and opens the input files of a command, and splits them into lines.

import { Buffer, isUtf8 } from 'node:buffer';
import { closeSync, constants, createReadStream, openSync, statSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { statOf } from '../../../base/platform/node/file-status.js';
import { MIB } from '../../../utils/arithmetic.js';
import { UsageError } from '../flags.js';

/** The conventional file name for standard input. */
export const STDIN = '-';
export const LINE_FEED = 0x0a;
/** Throws for bytes that are not valid UTF-8. */
export const utf8: InstanceType<typeof TextDecoder> = new TextDecoder('utf-8', { fatal: true });
export const READ_BYTES: number = 256 * 1024;
const CARRIAGE_RETURN = 0x0d;
const BYTE_ORDER_MARK = '\u{feff}';
/** The magic number of gzip, decoded as UTF-8. */
export const GZIP_START = '\u{1f}\u{fffd}';
export const GZIP_HINT = 'the input is gzipped. End its name with .gz, or use: gzip -dc FILE | rearguard …';
export const ENCODING_HINT = `Pass its --encoding: Excel's Western "CSV" is windows-1252, its "Unicode Text" utf-16le`;

/**
 * Checks before the run that its files can be read.
 *
 * @throws UsageError: a file is missing, is a folder, or may not be read.
 */
export function checkInputs(files: readonly string[]): void {
  for (const file of files.filter((each) => each !== STDIN)) {
    try {
      // Without `bigint`, examining a pipe would keep Node's `require` from resolving symbolic links: see `statOf`.
      const stats = statSync(file, { bigint: true });
      if (stats.isDirectory()) throw new Error('is a folder');
      // Opening tests the permissions. A named pipe is not tested, because opening it waits for its writer.
      if (stats.isFile()) closeSync(openSync(file, 'r'));
    } catch (error) {
      throw new UsageError(`cannot read ${file}: ${(error as Error).message}`);
    }
  }
}

/** Whether an input is a regular file. Standard input is one after `< FILE`. */
export const isRegularInput = (file: string): boolean => statOf(file === STDIN ? 0 : file)?.isFile() === true;

/** A line that is not valid UTF-8. `text` is a lossy decoding of it. */
export class UndecodableLine {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

/** A line without its line break. */
export type InputLine = string | UndecodableLine;

export type LineBlocks = AsyncGenerator<readonly InputLine[], void, void>;

/** A row of a CSV file, or an element of a JSON array. */
export interface InputRecord {
  /** The line on which the row begins, or the number of the element, from 1. */
  readonly line: number;
  /** The row as it stands in the file. An element has none. */
  readonly text?: string;
  /** The task, unless there is an `error`. */
  readonly value?: unknown;
  readonly error?: Error;
}

export const textOf = (line: InputLine): string => (typeof line === 'string' ? line : line.text);
export const isBlank = (line: InputLine | InputRecord): boolean => typeof line === 'string' && line.trim() === '';

/** A file cannot be read any further. */
export class FormatError extends Error {
  readonly line: number | undefined;
  constructor(message: string, line?: number) {
    super(message);
    this.line = line;
  }
}

/** The refusal of a file in which this text is not UTF-8. */
export const encodingError = (text: string, line?: number): FormatError =>
  new FormatError(text.startsWith(GZIP_START) ? GZIP_HINT : `the file is not UTF-8. ${ENCODING_HINT}`, line);

/**
 * Reads a stream and yields its lines in batches. The last one needs no line break.
 *
 * @param endsAtCr - whether CR alone is a line break too, besides LF and CRLF
 * @param maxBytes - the limit of a line.
 * @throws FormatError: a line is too long.
 */
export async function* readLines(stream: AsyncIterable<Buffer>, endsAtCr: boolean, maxBytes: number): LineBlocks {
  /** The chunks of the current, incomplete line. */
  let pieces: Buffer[] = [];
  let pendingBytes = 0;
  let count = 0;
  const linesOf = (bytes: Buffer): InputLine[] => {
    const lines = decodeLines(bytes, endsAtCr ? /\r\n?|\n/ : /\r?\n/);
    const [first] = lines;
    // A byte order mark at the start of the stream is not part of the first task.
    if (count === 0 && typeof first === 'string' && first.startsWith(BYTE_ORDER_MARK)) lines[0] = first.slice(1);
    count += lines.length;
    return lines;
  };
  const isBreak = (byte: number): boolean => byte === LINE_FEED || (endsAtCr && byte === CARRIAGE_RETURN);
  for await (const chunk of stream) {
    // A CR at the very end may be the first half of a CRLF.
    const end = Math.max(chunk.lastIndexOf(LINE_FEED), endsAtCr ? chunk.lastIndexOf(CARRIAGE_RETURN, -2) : -1);
    const room = Math.max(maxBytes - pendingBytes, 0);
    if (chunk.length > room && !chunk.subarray(0, room + 1).some(isBreak)) {
      const problem = `the line is too long: the limit is ${Math.round(maxBytes / MIB)} MiB`;
      throw new FormatError(
        `${problem}. Give each task a line, and pass large data by the name of its file`,
        count + 1,
      );
    }
    pendingBytes += chunk.length;
    // The chunk lies within one line. Only complete lines are decoded, because a chunk can end inside a character.
    if (end < 0) {
      pieces.push(chunk);
      continue;
    }
    // Everything up to the last line break is complete, and what follows it begins the next line.
    const whole = chunk.subarray(0, end + 1);
    yield linesOf(pieces.length > 0 ? Buffer.concat([...pieces, whole]) : whole);
    pieces = end + 1 < chunk.length ? [chunk.subarray(end + 1)] : [];
    pendingBytes = chunk.length - end - 1;
  }
  // If the stream does not end with a line break, its last line is still in `pieces`.
  if (pendingBytes === 0) return;
  // Ctrl-C also kills the producer of a pipe, perhaps in the middle of a line, and Node reports the end of the pipe
  // before the signal. Two turns include a whole poll phase, so the signal can stop the reader before it takes that line.
  await nextTurn();
  await nextTurn();
  yield linesOf(Buffer.concat([...pieces, Buffer.of(LINE_FEED)]));
}

/** Decodes complete lines, each with its line break. */
function decodeLines(bytes: Buffer, lineBreak: RegExp): InputLine[] {
  const split = (text: string): string[] => text.split(text.includes('\r') ? lineBreak : '\n').slice(0, -1);
  if (isUtf8(bytes)) return split(bytes.toString());
  // Some bytes are invalid. Each line is decoded separately, so that only the lines with such bytes fail. Latin-1 maps
  // each byte to one character, and back.
  return split(bytes.toString('latin1')).map((raw) => {
    const line = Buffer.from(raw, 'latin1');
    return isUtf8(line) ? line.toString() : new UndecodableLine(line.toString());
  });
}

export function openInput(file: string): Readable {
  if (file === STDIN) return process.stdin;
  // File streams read in the libuv thread pool, where a blocked read on a pipe would keep the process from exiting.
  // Without `O_NONBLOCK`, opening a named pipe would block the thread, and its signal listeners, until there is a writer.
  if (statOf(file)?.isFIFO()) return new Socket({ fd: openSync(file, constants.O_NONBLOCK), writable: false });
  return createReadStream(file, { highWaterMark: READ_BYTES });
}
