import { fchmodSync, fchownSync, fstatSync, rmSync } from 'node:fs';
import { changedError } from './format/damaged-lines.js';
import { RecordScan } from './format/record-scan.js';
import { takenText } from './format/record-text.js';
import { JournalError } from './journal-error.js';
import { type Disk, type JournalFile, syncFolder } from './journal-file.js';
import type { KnownOutcomes } from './known-outcomes.js';

interface RewriteOptions {
  readonly withoutFailed: boolean;
  /** The first line, if the file has lost it. */
  readonly header?: string | undefined;
}

/**
 * Writes a journal anew, without lines that no run needs, and puts it in place of the old one at the end. The old file is
 * closed. Yields after each block.
 *
 * @throws JournalError: the disk is full, for example. The old file stays as it was
 */
export function* rewrite(
  file: JournalFile,
  disk: Disk,
  known: KnownOutcomes,
  options: RewriteOptions,
): Generator<void, void> {
  const path = `${file.real}.new`;
  let isDone = false;
  try {
    // A frozen run may still have this file open.
    rmSync(path, { force: true });
    yield* writeTo(path, file, disk, known, options);
    file.lock.check();
    file.abandon();
    disk.renameSync(path, file.real);
    isDone = true;
    syncFolder(disk, file.real);
  } catch (error) {
    throw error instanceof JournalError ? error : file.problem('cannot be written anew', error);
  } finally {
    if (!isDone) rmSync(path, { force: true });
  }
}

function* writeTo(
  path: string,
  file: JournalFile,
  disk: Disk,
  { waiting, torn }: KnownOutcomes,
  { withoutFailed, header = '' }: RewriteOptions,
): Generator<void, void> {
  const target = disk.openSync(path, 'w', 0o600);
  const scan = new RecordScan();
  const reader = file.lines(0, file.size - torn);
  const stillWaiting: number[] = [];
  let size = 0;
  let place = 0;
  let kept = 0;
  const write = (bytes: Uint8Array, start: number, end: number): void => {
    for (let at = start; at < end; ) {
      const count = disk.writeSync(target, bytes, at, end - at, size);
      at += count;
      size += count;
    }
  };
  let block = new Uint8Array(0);
  let from = 0;
  let to = 0;
  const copy = (bytes: Uint8Array, start: number, end: number): boolean => {
    if (!scan.read(bytes, start, end)) throw changedError(file.path);
    const { kind, isFailed, number } = scan;
    // A line before may have been deleted.
    if (kind === 'taken') place = Math.max(place, number);
    const isOutcome = kind === 'n' || kind === 'id' || kind === 'child';
    const isKept = isOutcome ? !(isFailed && withoutFailed) : kind !== 'taken';
    if (isOutcome && isKept) {
      if (waiting.has(place)) stillWaiting.push(kept);
      kept++;
    }
    if (isOutcome) place++;
    if (!isKept) return true;
    // Neighbouring lines are written together.
    if (start !== to || bytes !== block) {
      write(block, from, to);
      from = start;
    }
    block = bytes as Uint8Array<ArrayBuffer>;
    to = end + 1;
    return true;
  };
  try {
    copyAccess(file.file, target);
    const first = Buffer.from(header);
    write(first, 0, first.length);
    let goesOn = true;
    while (goesOn) {
      goesOn = reader.readBlock(copy);
      write(block, from, to);
      from = 0;
      to = 0;
      yield;
    }
    if (reader.offset < reader.end) throw changedError(file.path);
    const last = Buffer.from(takenText(kept, stillWaiting, size));
    write(last, 0, last.length);
    disk.fsyncSync(target);
  } finally {
    disk.closeSync(target);
  }
}

/** The same people may read and write the new file as the old one. */
function copyAccess(from: number, to: number): void {
  const { mode, uid, gid } = fstatSync(from);
  const own = fstatSync(to);
  if (uid !== own.uid || gid !== own.gid) fchownSync(to, uid, gid);
  fchmodSync(to, mode);
}
