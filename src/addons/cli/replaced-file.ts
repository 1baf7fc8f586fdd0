// The file of `--output`. A run writes `FILE.partial`, and renames that once it has reached its end. So the file always
// holds the output of some complete run, whatever happens to a later one.

import { Buffer } from 'node:buffer';
import {
  accessSync,
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsyncSync,
  lstatSync,
  openSync,
  renameSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { tryOr } from '../../utils/try-or.js';
import { followLinks } from '../journal/paths.js';
import { type IncrementalFile, writeError } from './resumable-files.js';

/** A symbolic link stays, and its target is replaced. So the partial file is beside that target. */
export const partialPath = (path: string): string => `${followLinks(path)}.partial`;

/** A file that gets its new content all at once, in `finish`. */
export class ReplacedFile implements IncrementalFile {
  private readonly target: string;
  private readonly partial: string;
  private readonly old: Stats | undefined;
  private fd: number | undefined;
  /** The number of bytes that the partial file must have. */
  private size = 0;

  /** @throws Error: it is not a regular file, or it or its folder may not be written. */
  constructor(path: string) {
    this.old = statSync(path, { throwIfNoEntry: false });
    if (this.old?.isFile() === false) throw new Error('it is not a regular file');
    this.target = followLinks(path);
    this.partial = partialPath(path);
    // Renaming would ignore that the file is read-only.
    if (this.old) accessSync(path, constants.W_OK);
    accessSync(dirname(this.target), constants.W_OK);
    if (lstatSync(this.partial, { throwIfNoEntry: false })?.isDirectory()) {
      throw new Error(`${this.partial} is a folder`);
    }
  }

  write(chunk: string | Uint8Array): void {
    this.size += Buffer.byteLength(chunk);
    try {
      writeFileSync(this.open(), chunk);
    } catch (error) {
      throw writeError(this.partial, error);
    }
  }

  /** @throws Error: the file cannot be replaced, and is as it was. */
  finish(): void {
    try {
      const fd = this.open();
      // The user may have changed the mode during the run.
      const old = statSync(this.target, { throwIfNoEntry: false }) ?? this.old;
      if (old) copyPermissions(old, fd);
      // Otherwise a power failure could leave the new name without its content.
      fsyncSync(fd);
      if (!this.isAtPartialPath(fd) || fstatSync(fd).size !== this.size) {
        throw new Error(`${this.partial} was changed or removed during the run. Run the command again`);
      }
      renameSync(this.partial, this.target);
    } catch (error) {
      throw writeError(this.target, error);
    }
  }

  /** Deletes the partial file of a run that has not finished it. The journal has its results. */
  close(): void {
    const { fd } = this;
    if (fd === undefined) return;
    // If it cannot be deleted, the next run replaces it.
    if (this.isAtPartialPath(fd)) tryOr(() => rmSync(this.partial));
    closeSync(fd);
  }

  /** Creates the partial file on first use, because a run that the journal's lock refuses must leave it alone. */
  private open(): number {
    if (this.fd !== undefined) return this.fd;
    // What a killed run has left is not reused: it may be a link, or have another mode.
    rmSync(this.partial, { force: true });
    // The old file may be private, so until `finish` only the owner can read its successor.
    this.fd = openSync(this.partial, 'wx', this.old ? this.old.mode & 0o600 : 0o666);
    return this.fd;
  }

  private isAtPartialPath(fd: number): boolean {
    return tryOr(() => lstatSync(this.partial, { bigint: true }).ino) === fstatSync(fd, { bigint: true }).ino;
  }
}

/** Only root may give a file away, and others may choose only among their own groups. */
function copyPermissions({ uid, gid, mode }: Stats, fd: number): void {
  const unchanged = -1;
  tryOr(() => fchownSync(fd, unchanged, gid));
  // Another group gets no more rights than everyone had.
  const rightsOfOthers = mode & 0o007;
  const kept = fstatSync(fd).gid === gid ? mode : mode & (0o707 | (rightsOfOthers << 3));
  // Some file systems, such as FAT, have no modes.
  tryOr(() => fchmodSync(fd, kept));
  tryOr(() => fchownSync(fd, uid, unchanged));
}
