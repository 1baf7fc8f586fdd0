import { closeSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeThrown } from '../../../base/errors/describe-thrown.js';

/** An in-memory file system, available only on Linux. */
const IN_MEMORY = '/dev/shm';

/**
 * Creates an unlinked temporary file with the given content. It disappears when its last descriptor is closed, even
 * after a crash.
 */
export function openUnnamedFile(content: Uint8Array): number {
  let lastError: unknown;
  for (const folder of [IN_MEMORY, tmpdir()]) {
    const path = join(folder, `rearguard-${crypto.randomUUID()}`);
    try {
      const fd = openSync(path, 'wx+', 0o600);
      rmSync(path, { force: true });
      try {
        // The file system may be full, which only a write reveals.
        let written = 0;
        // With an explicit position, the offset of the descriptor stays at the start for its reader.
        while (written < content.length) written += writeSync(fd, content, written, content.length - written, written);
        return fd;
      } catch (error) {
        closeSync(fd);
        throw error;
      }
    } catch (error) {
      lastError = error;
    }
  }
  throw new Error(`a worker process needs a temporary file (${describeThrown(lastError)})`, { cause: lastError });
}
