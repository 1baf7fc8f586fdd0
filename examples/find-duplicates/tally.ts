import { extname } from 'node:path';
import type { FileSizes } from './gzip.worker.js';
import type { FileHash } from './hash.worker.js';

/** The totals for one file type. */
export interface TypeSum {
  readonly type: string;
  files: number;
  bytes: number;
  gzippedBytes: number;
}

/** Files with the same content. */
export interface DuplicateGroup {
  /** The path that sorts first. */
  path: string;
  readonly bytes: number;
  /** The number of copies on disk. Hard links to the same file count as one. */
  copies: number;
}

/** Adds up what the workers find, one file at a time. */
export class Tally {
  files = 0;
  bytes = 0;
  gzippedBytes = 0;
  /** The number of files that share their size with another file, and how many of them were compared. */
  candidates = 0;
  compared = 0;
  private readonly byType = new Map<string, TypeSum>();
  /** Maps a size to its file while only one file of that size has been seen. */
  private readonly bySize = new Map<number, string[]>();
  private readonly byContent = new Map<string, DuplicateGroup>();
  private readonly inodes = new Set<string>();

  add(file: FileSizes): void {
    const type = extname(file.path).toLowerCase() || '(none)';
    const sum = this.byType.get(type) ?? { type, files: 0, bytes: 0, gzippedBytes: 0 };
    this.byType.set(type, sum);
    for (const each of [this, sum]) {
      each.files++;
      each.bytes += file.bytes;
      each.gzippedBytes += file.gzippedBytes;
    }
  }

  /** Returns the paths to hash: none for the first file of a size, both for the second, and then each new one. */
  withSameSize({ path, bytes }: FileSizes): string[] {
    const earlier = this.bySize.get(bytes);
    this.bySize.set(bytes, earlier ? [] : [path]);
    const paths = earlier ? [...earlier, path] : [];
    this.candidates += paths.length;
    return paths;
  }

  compare({ path, bytes, sha256, inode }: FileHash): void {
    this.compared++;
    const isKnown = inode !== undefined && this.inodes.has(inode);
    if (inode !== undefined) this.inodes.add(inode);
    const group = this.byContent.get(sha256);
    if (!group) this.byContent.set(sha256, { path, bytes, copies: 1 });
    else {
      if (!isKnown) group.copies++;
      if (path < group.path) group.path = path;
    }
  }

  /** Returns the file types, largest total first. */
  types(): TypeSum[] {
    return [...this.byType.values()].sort((a, b) => b.bytes - a.bytes || b.files - a.files || order(a.type, b.type));
  }

  /** Returns the groups of duplicates, most wasted space first. */
  duplicates(): DuplicateGroup[] {
    const groups = [...this.byContent.values()].filter((group) => wasted(group) > 0);
    return groups.sort((a, b) => wasted(b) - wasted(a) || order(a.path, b.path));
  }
}

/** The bytes used by redundant copies. */
export const wasted = ({ bytes, copies }: DuplicateGroup): number => bytes * (copies - 1);

const order = (a: string, b: string): number => (a < b ? -1 : 1);
