import { Checksums } from './checksum.js';

/** What a line is, as far as the start of its text tells. */
export type LineKind = 'n' | 'id' | 'child' | 'taken' | 'started' | 'rearguard';

const QUOTE = 0x22;
const ZERO = 0x30;
const KINDS = new Map<number, LineKind>([
  [0x6e, 'n'],
  [0x69, 'id'],
  [0x63, 'child'],
  [0x74, 'taken'],
  [0x73, 'started'],
  [0x72, 'rearguard'],
]);
const text = new TextDecoder();

/** Parses a whole line. */
export const parse = <V>(bytes: Uint8Array, start: number, end: number): V =>
  JSON.parse(text.decode(bytes.subarray(start, end))) as V;

/** Reads as much of a line as a resumed run needs to know, from its bytes. One object reads all lines, so that none is allocated. */
export class RecordScan {
  kind: LineKind = 'n';
  /** The number of the task or child task, or of outcomes that were taken. */
  number = 0;
  /** Where the name of the task is: its JSON text. */
  idStart = 0;
  idEnd = 0;
  isFailed = false;
  hasChildren = false;
  private checksums: Checksums | undefined;

  /** Reads the line from `start` to `end`, without its line break. Returns false if it is no whole record. */
  read(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.checksums?.bytes !== bytes) this.checksums = new Checksums(bytes);
    if (!this.checksums.isRight(start, end)) return false;
    const kind = KINDS.get(bytes[start + 2] as number);
    if (!kind) return false;
    this.kind = kind;
    let at = start + 4 + kind.length;
    if (kind === 'rearguard') return true;
    if (kind === 'id') {
      this.idStart = at;
      at = endOfString(bytes, at);
      this.idEnd = at;
    } else {
      this.number = 0;
      for (let digit = (bytes[at] as number) - ZERO; digit >= 0 && digit < 10; digit = (bytes[at] as number) - ZERO) {
        this.number = this.number * 10 + digit;
        at++;
      }
    }
    // After `,"` comes `error`, `firstChild` or something else.
    const next = bytes[at + 2];
    this.isFailed = next === 0x65;
    this.hasChildren = next === 0x66;
    return true;
  }
}

/** Returns the position after a JSON string that begins at `start`. */
function endOfString(bytes: Uint8Array, start: number): number {
  let at = start + 1;
  for (; at < bytes.length && bytes[at] !== QUOTE; at++) if (bytes[at] === 0x5c) at++;
  return at + 1;
}
