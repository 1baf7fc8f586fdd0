import { createHash } from 'node:crypto';
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { exposeSolver, type TaskContext } from 'rearguard/worker';

/** The data that identifies duplicate files. */
export interface FileHash {
  readonly path: string;
  readonly bytes: number;
  readonly sha256: string;
  /** Identifies hard links to the same file. Undefined if the file has only one link. */
  readonly inode: string | undefined;
}

const buffer = Buffer.allocUnsafeSlow(2 ** 18);

export default exposeSolver((path: string, context: TaskContext<string>): FileHash => {
  const file = openSync(path, 'r');
  try {
    const { size, dev, ino, nlink } = fstatSync(file);
    const hash = createHash('sha256');
    for (let at = 0; at < size; at += buffer.length) {
      if (context.aborted) throw new Error('aborted');
      hash.update(buffer.subarray(0, readSync(file, buffer, { position: at })));
    }
    return { path, bytes: size, sha256: hash.digest('hex'), inode: nlink > 1 ? `${dev}:${ino}` : undefined };
  } finally {
    closeSync(file);
  }
});
