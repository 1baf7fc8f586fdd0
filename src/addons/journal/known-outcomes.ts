import { judgeRest } from './format/damaged-lines.js';
import { parse, RecordScan } from './format/record-scan.js';
import { type Header, type Job, numbersOf, type Rows, VERSION } from './format/record-text.js';
import { JournalError } from './journal-error.js';
import type { JournalFile, LineReader } from './journal-file.js';
import { NameSet, NumberSet } from './known-tasks.js';

/** Outcomes are found again by reading on from the last of these places. */
const SAMPLE = 4096;

/** What a journal says about the runs before: which tasks are done, and what the consumer has not taken. */
export class KnownOutcomes {
  readonly numbers: NumberSet = new NumberSet();
  readonly names: NameSet = new NameSet();
  /** Child tasks without an outcome, by their number. They are as stored, until a run decodes them. */
  readonly children: Map<number, unknown> = new Map();
  nextChild = 0;
  /** The job of the last run, unless that was the first. */
  job: Job | undefined;
  /** Number of outcomes. */
  count = 0;
  failed = 0;
  hasNames = false;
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
    for (const [at, value] of values.entries()) this.children.set(first + at, value);
    this.nextChild = Math.max(this.nextChild, first + values.length);
  }

  childDone(number: number): void {
    this.children.delete(number);
    this.nextChild = Math.max(this.nextChild, number + 1);
  }
}

/**
 * Reads a journal from its beginning. Yields after each block. There is no header if the file is new, or if somebody has
 * deleted a damaged first line.
 *
 * @throws JournalError: the file is no journal, is one of another version, or is damaged
 */
export function* readOutcomes(
  file: JournalFile,
): Generator<void, { header: Header | undefined; known: KnownOutcomes }> {
  const known = new KnownOutcomes();
  const { path, size } = file;
  const reader = file.lines(0);
  const header = readHeader(path, reader);
  const scan = new RecordScan();
  let without: Rows = [];
  let line = header ? 2 : 1;
  while (
    reader.readBlock((bytes, start, end, offset) => {
      if (!scan.read(bytes, start, end)) return reader.stopAt(offset);
      line++;
      const { kind, number } = scan;
      if (kind === 'rearguard') return true;
      if (kind === 'started') {
        known.job = parse<{ job: Job }>(bytes, start, end).job;
        return true;
      }
      if (kind === 'taken') {
        known.takenAt(number);
        without = parse<{ without: Rows }>(bytes, start, end).without;
        return true;
      }
      known.outcomeAt(offset);
      if (scan.isFailed) known.failed++;
      if (kind === 'id') known.hasNames = true;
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
    if (known.hasNames) known.names.reserve((size / reader.offset) * known.count);
    yield;
  }
  known.torn = yield* judgeRest(path, reader, line, 'give the path of a new file');
  known.complete(numbersOf(without));
  return { header, known };
}

/** Reads the first line if it is a whole header. @throws JournalError: it is one of another version */
export function readHeader(path: string, reader: LineReader): Header | undefined {
  let header: Header | undefined;
  reader.readBlock((bytes, start, end) => {
    const scan = new RecordScan();
    if (!scan.read(bytes, start, end) || scan.kind !== 'rearguard') return reader.stopAt(0);
    header = parse(bytes, start, end);
    return false;
  });
  if (!header || header.version === VERSION) return header;
  const message = `the journal ${path} has format ${header.version}, and this version of rearguard reads ${VERSION}`;
  throw new JournalError(path, message);
}
