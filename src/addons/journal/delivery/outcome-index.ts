import { changedError } from '../format/damaged-lines.js';
import { parse, RecordScan } from '../format/record-scan.js';
import type { JournalFile } from '../journal-file.js';
import { NameSet } from '../known-tasks.js';
import type { OutcomeRecord, StoredOutcome } from '../stored-outcomes.js';

/** Finds the last outcome of a task by its name, also one of this run. It needs about 40 bytes for each. */
export class OutcomeIndex {
  private readonly file: JournalFile;
  private readonly scan = new RecordScan();
  private readonly encoder = new TextEncoder();
  private readonly places = new NameSet();
  /** Where the record with each place begins in the file. */
  private readonly offsets: number[] = [];
  private offset = 0;

  constructor(file: JournalFile) {
    this.file = file;
  }

  /** Reads what was appended since the last call. Yields after each block. */
  *update(): Generator<void, void> {
    const { scan, offsets } = this;
    const reader = this.file.lines(this.offset);
    const note = (bytes: Uint8Array, start: number, end: number, offset: number): boolean => {
      if (!scan.read(bytes, start, end)) throw changedError(this.file.path);
      const { kind, number } = scan;
      // A line before may have been deleted.
      if (kind === 'taken') offsets.length = Math.max(offsets.length, number);
      if (kind === 'id') this.places.set(bytes, scan.idStart, scan.idEnd, offsets.length);
      if (kind === 'id' || kind === 'child') offsets.push(offset);
      return true;
    };
    while (reader.readBlock(note)) yield;
    this.offset = reader.offset;
  }

  /** @param name - the JSON text of an id */
  find(name: string): StoredOutcome | undefined {
    if (this.offset < this.file.size) Array.from(this.update());
    const place = this.places.get(this.encoder.encode(name));
    if (place === undefined) return undefined;
    let record: OutcomeRecord | undefined;
    this.file.lines(this.offsets[place] as number, this.offsets[place + 1]).readBlock((bytes, start, end) => {
      if (!this.scan.read(bytes, start, end)) throw changedError(this.file.path);
      record = parse(bytes, start, end);
      return false;
    });
    // Two names may have the same hash.
    return record && JSON.stringify(record.id) === name ? { record, place } : undefined;
  }
}
