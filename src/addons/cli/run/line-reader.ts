import { Buffer, isUtf8 } from 'node:buffer';
import type { Readable } from 'node:stream';

const LINE_FEED = 0x0a;
const BYTE_ORDER_MARK = '\u{feff}';

/** A line that is not valid UTF-8. `text` is a lossy decoding of it. */
export class UndecodableLine {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}

/** A line without its line break. */
export type Line = string | UndecodableLine;

/** Reads a stream and yields its lines in batches. The last one needs no line break. */
export async function* readLines(stream: Readable): AsyncGenerator<readonly Line[], void, void> {
  /** The chunks of the current, incomplete line. */
  let pieces: Buffer[] = [];
  let isFirst = true;
  const linesOf = (bytes: Buffer): Line[] => {
    const lines = decode(bytes);
    const [first] = lines;
    if (isFirst && typeof first === 'string' && first.startsWith(BYTE_ORDER_MARK)) lines[0] = first.slice(1);
    isFirst = false;
    return lines;
  };
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    const end = chunk.lastIndexOf(LINE_FEED);
    if (end < 0) {
      pieces.push(chunk);
      continue;
    }
    const whole = chunk.subarray(0, end);
    yield linesOf(pieces.length > 0 ? Buffer.concat([...pieces, whole]) : whole);
    pieces = end + 1 < chunk.length ? [chunk.subarray(end + 1)] : [];
  }
  if (pieces.length > 0) yield linesOf(Buffer.concat(pieces));
}

function decode(bytes: Buffer): Line[] {
  if (isUtf8(bytes)) return split(bytes.toString());
  const lines: Line[] = [];
  for (let start = 0; start <= bytes.length; ) {
    const feed = bytes.indexOf(LINE_FEED, start);
    const end = feed < 0 ? bytes.length : feed;
    const line = bytes.subarray(start, end);
    const text = split(line.toString())[0] as string;
    lines.push(isUtf8(line) ? text : new UndecodableLine(text));
    start = end + 1;
  }
  return lines;
}

/** Splits text at LF or CRLF. */
const split = (text: string): string[] =>
  text.includes('\r')
    ? text.split('\n').map((line) => (line.endsWith('\r') ? line.slice(0, -1) : line))
    : text.split('\n');
