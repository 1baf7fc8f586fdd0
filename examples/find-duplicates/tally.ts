import { extname } from 'node:path';
import type { FileSizes } from './gzip.worker.js';
import type { FileHash } from './hash.worker.js';

/** What files of one type add up to. */
export interface TypeSum {
  readonly type: string;
  files: number;
  bytes: number;
  gzippedBytes: number;
}

/** Files with the same content. */
export interface DuplicateGroup {
  /** The first of their paths in the alphabet. */
  path: string;
  readonly bytes: number;
  /** How often the content is on disk. Several names of one file (hard links) are one copy. */
  copies: number;
}

/** Adds up what the workers find, one file at a time. */
export class Tally {
  files = 0;
  bytes = 0;
  gzippedBytes = 0;
  /** Number of files that have the size of another one, and number of those that were compared. */
  candidates = 0;
  compared = 0;
  private readonly byType = new Map<string, TypeSum>();
  /** For each size, the file that has had it alone so far. */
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

  /** Returns the paths that are worth a hash now: none for the first file of a size, both for the second, then each. */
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

  /** The types with the most bytes first. */
  types(): TypeSum[] {
    return [...this.byType.values()].sort((a, b) => b.bytes - a.bytes || b.files - a.files || order(a.type, b.type));
  }

  /** The groups that waste the most first. */
  duplicates(): DuplicateGroup[] {
    const groups = [...this.byContent.values()].filter((group) => wasted(group) > 0);
    return groups.sort((a, b) => wasted(b) - wasted(a) || order(a.path, b.path));
  }
}

/** The bytes that all copies but one take. */
export const wasted = ({ bytes, copies }: DuplicateGroup): number => bytes * (copies - 1);

const order = (a: string, b: string): number => (a < b ? -1 : 1);
