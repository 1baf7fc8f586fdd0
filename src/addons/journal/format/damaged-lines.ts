import { warn } from '#platform';
import { JournalError } from '../journal-error.js';
import type { LineReader } from '../journal-file.js';
import { Checksums, END_LENGTH } from './checksum.js';
import { parse, RecordScan } from './record-scan.js';
import { HEADER_START } from './record-text.js';

/** An error names at most so many lines. */
const MOST_NAMED = 20;

/**
 * Judges the rest of a file, from the first line on that is no whole record. Yields after each block.
 *
 * A kill tears the last line. After a power loss, the part that the disk did not have yet may be damaged anywhere, and
 * whole records may follow. Both are left out. But if a later line says that the disk had a broken one, the file was changed
 * afterwards. Tasks may have effects, so the user decides whether they run again.
 *
 * @param reader - stands at that line
 * @param line - its number, from 1
 * @param advice - what to do if the file is no journal
 * @returns the number of bytes that are left out
 * @throws JournalError: the file is damaged, or no journal
 */
export function* judgeRest(path: string, reader: LineReader, line: number, advice: string): Generator<void, number> {
  const { offset: from, end: size } = reader;
  const scan = new RecordScan();
  const broken: number[] = [];
  let next = line;
  let hasRecords = false;
  let hasEnds = false;
  let wasSynced = false;
  const look = (bytes: Uint8Array, start: number, end: number): boolean => {
    if (scan.read(bytes, start, end)) {
      hasRecords = true;
      wasSynced ||= scan.kind === 'taken' && parse<{ synced: number }>(bytes, start, end).synced > from;
    } else {
      hasEnds ||= new Checksums(bytes).hasEnd(start, end);
      if (broken.length <= MOST_NAMED) broken.push(next);
    }
    next++;
    return true;
  };
  while (reader.readBlock(look)) yield;
  let isDamaged = wasSynced;
  if (from === 0 && size > 0) {
    // Without a first line, only what is surely ours may be cut off.
    const hasLines = broken.length > 0;
    const bytes = reader.bytes(hasLines ? HEADER_START.length : size);
    const written = bytes.findLastIndex((byte) => byte !== 0) + 1;
    const startsAsOurs = HEADER_START.startsWith(
      String.fromCharCode(...bytes.subarray(0, Math.min(written, HEADER_START.length))),
    );
    const isOurs = hasRecords || (startsAsOurs && (!hasLines || hasEnds || written > 0));
    if (!isOurs) throw new JournalError(path, `${path} is no journal of rearguard: ${advice}`);
    isDamaged ||= hasLines && written > 0;
  }
  if (isDamaged) throw damageError(path, broken);
  if (broken.length > 0 || !mayBeTorn(reader)) {
    const where = `from line ${line} on, which the disk may not have had yet`;
    warn(
      `the journal ${path} is damaged ${where}: ${size - from} bytes are left out, and their tasks count as not done`,
    );
  }
  return size - from;
}

/** Whether a kill may have left the bytes behind the last line break. It never leaves something else in place of one. */
function mayBeTorn(reader: LineReader): boolean {
  const from = reader.end - END_LENGTH - 1;
  return from < reader.offset || !new Checksums(reader.bytes(END_LENGTH, from)).hasEnd(0, END_LENGTH);
}

function damageError(path: string, [first, ...others]: readonly number[]): JournalError {
  const more = others.length === MOST_NAMED ? ' and more' : '';
  const likewise =
    others.length > 0 ? `. Do the same with line ${others.slice(0, MOST_NAMED - 1).join(', ')}${more}` : '';
  const advice = `Delete that line: if it was the outcome of a task, the task is executed again${likewise}`;
  return new JournalError(path, `the journal ${path} is damaged: line ${first} is no whole record. ${advice}`);
}

/** Makes the error for a line that was whole when the run began. */
export const changedError = (path: string): JournalError =>
  new JournalError(path, `the journal ${path} was damaged while it was read: start the run again`);
