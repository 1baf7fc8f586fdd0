import { RecordScan } from './format/record-scan.js';
import { HEADER_START, type Header, numbersOf, type Rows, VERSION } from './format/record-text.js';
import { fromText } from './format/value-text.js';
import { JournalError } from './journal-error.js';
import type { JournalFile, LineReader } from './journal-file.js';
import { NameSet, NumberSet } from './known-tasks.js';

/** Outcomes are found again by reading on from the last of these places. */
const SAMPLE = 4096;

/** What a journal says about the runs before: which tasks are done, and what the consumer has not taken. */
export class KnownOutcomes {
  readonly numbers: NumberSet = new NumberSet();
  readonly names: NameSet = new NameSet();
  /** Child tasks without an outcome, by their number. */
  readonly children: Map<number, unknown> = new Map();
  nextChild = 0;
  /** Number of outcomes. */
  count = 0;
  failed = 0;
  /** Outcomes that the consumer has not taken, by their place among all outcomes. */
  readonly waiting: Set<number> = new Set();
  /** Number of bytes at the end of the file that are no whole records. */
  torn = 0;
  private readonly samples: { readonly offset: number; readonly count: number }[] = [];
  private readonly gaps: { readonly from: number; readonly to: number; readonly next: number }[] = [];
  private taken = 0;

  /** Returns a place in the file before which there is no waiting outcome, and how many outcomes come before it. */
  placeBefore(first: number): { readonly offset: number; readonly count: number } {
    return this.samples[Math.floor(first / SAMPLE)] ?? { offset: 0, count: 0 };
  }

  outcomeAt(offset: number): void {
    while (this.count >= this.samples.length * SAMPLE) this.samples.push({ offset, count: this.count });
    this.count++;
  }

  /** The consumer had taken so many outcomes, which were all that there were. */
  takenAt(count: number): void {
    // Somebody has deleted lines since the last such record.
    if (count > this.count) this.gaps.push({ from: this.taken, to: this.count, next: count });
    this.count = Math.max(this.count, count);
    this.taken = count;
  }

  /** All were read. `without`: those that the consumer had not taken at the last `takenAt`. */
  complete(without: Iterable<number>): void {
    const { waiting } = this;
    for (const place of without) waiting.add(place);
    for (const { from, to, next } of this.gaps) {
      // Nobody knows which of these outcomes are left. If one was not taken, the consumer gets all of them.
      let isOneWaiting = false;
      for (let at = from; at < next; at++) if (waiting.delete(at)) isOneWaiting = true;
      for (let at = from; isOneWaiting && at < to; at++) waiting.add(at);
    }
    for (let at = this.taken; at < this.count; at++) waiting.add(at);
  }

  /** Child tasks have the numbers that their record says: a line before it may have been deleted. */
  addChildren(first: number, values: readonly unknown[]): void {
    for (const [at, value] of values.entries()) this.children.set(first + at, fromText(value));
    this.nextChild = Math.max(this.nextChild, first + values.length);
  }

  childDone(number: number): void {
    this.children.delete(number);
    this.nextChild = Math.max(this.nextChild, number + 1);
  }
}

/**
 * Reads a journal from its beginning. Yields after each block.
 *
 * @throws JournalError: the file is no journal, is one of another version, or is damaged
 */
export function* readOutcomes(
  file: JournalFile,
): Generator<void, { header: Header | undefined; known: KnownOutcomes }> {
  const known = new KnownOutcomes();
  const { path, size } = file;
  const reader = file.lines(0);
  const header = readHeader(path, reader, size, 'give the path of a new file');
  if (!header) return { header, known: Object.assign(known, { torn: size }) };
  const scan = new RecordScan();
  let without: Rows = [];
  let line = 1;
  let brokenAt = -1;
  while (
    reader.readBlock((bytes, start, end, offset) => {
      line++;
      if (!scan.read(bytes, start, end)) {
        brokenAt = offset;
        return false;
      }
      const { kind, number } = scan;
      if (kind === 'started') return true;
      if (kind === 'taken') {
        known.takenAt(number);
        without = parse<{ without: Rows }>(bytes, start, end).without;
        return true;
      }
      known.outcomeAt(offset);
      if (scan.isFailed) known.failed++;
      if (kind === 'n') known.numbers.add(number);
      else if (kind === 'id') known.names.addDone(bytes, scan.idStart, scan.idEnd);
      else known.childDone(number);
      if (scan.hasChildren) {
        const { firstChild, children } = parse<{ firstChild: number; children: unknown[] }>(bytes, start, end);
        known.addChildren(firstChild, children);
      }
      return true;
    })
  ) {
    // The first block tells how long the lines are.
    if (header.tasks === 'id') known.names.reserve((size / reader.offset) * known.count);
    yield;
  }
  if (brokenAt >= 0) {
    yield* refuseIfSynced(file, reader, { brokenAt, line });
    known.torn = size - brokenAt;
  } else known.torn = size - reader.offset;
  known.complete(numbersOf(without));
  return { header, known };
}

/**
 * After a power loss, the part that the disk did not have yet may be damaged anywhere. A broken line before that is no
 * work of ours: if a later line says that the disk had it, the file was changed.
 *
 * @throws JournalError: with the number of the line
 */
function* refuseIfSynced(
  { path }: JournalFile,
  reader: LineReader,
  { brokenAt, line }: { readonly brokenAt: number; readonly line: number },
): Generator<void, void> {
  const scan = new RecordScan();
  let isDamaged = false;
  const look = (bytes: Uint8Array, start: number, end: number): boolean => {
    if (!scan.read(bytes, start, end) || scan.kind !== 'taken') return true;
    isDamaged = parse<{ synced: number }>(bytes, start, end).synced > brokenAt;
    return !isDamaged;
  };
  while (reader.readBlock(look)) yield;
  if (!isDamaged) return;
  throw new JournalError(
    path,
    `the journal ${path} is damaged: line ${line} is no whole record. Delete that line, and its task is executed again`,
  );
}

/**
 * Reads the first line. Returns undefined if there is none, because the file is new.
 *
 * @param advice - what to do if the file is no journal
 * @throws JournalError
 */
export function readHeader(path: string, reader: LineReader, size: number, advice: string): Header | undefined {
  let header: (Header & { readonly rearguard?: unknown }) | undefined;
  let isLine = false;
  reader.readBlock((bytes, start, end) => {
    isLine = true;
    const isOurs = startsAsHeader(bytes.subarray(start, end));
    if (isOurs && new RecordScan().read(bytes, start, end)) header = parse(bytes, start, end);
    return false;
  });
  if (header) {
    if (header.version === VERSION) return header;
    const message = `the journal ${path} has format ${header.version}, and this version of rearguard reads ${VERSION}`;
    throw new JournalError(path, message);
  }
  // The process was killed while it wrote the first line.
  if (!isLine && (size === 0 || isTornHeader(reader, size))) return undefined;
  throw new JournalError(path, `${path} is no journal of rearguard: ${advice}`);
}

function isTornHeader(reader: LineReader, size: number): boolean {
  return size < 1024 && startsAsHeader(reader.bytes(size));
}

function startsAsHeader(bytes: Uint8Array): boolean {
  const text = new TextDecoder().decode(bytes.subarray(0, HEADER_START.length));
  return text.length > 0 && HEADER_START.startsWith(text);
}

const decoder = new TextDecoder();

/** Parses a whole line. */
export const parse = <V>(bytes: Uint8Array, start: number, end: number): V =>
  JSON.parse(decoder.decode(bytes.subarray(start, end))) as V;
