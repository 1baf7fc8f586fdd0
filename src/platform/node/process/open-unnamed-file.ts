import { closeSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeThrown } from '../../../base/errors/describe-thrown.js';

/** A folder in memory, which only Linux has. */
const IN_MEMORY = '/dev/shm';

/** Opens a new file that no other process can find, and writes its content. It is gone as soon as nobody has it open, whoever dies. */
export function openUnnamedFile(content: Uint8Array): number {
  let lastError: unknown;
  for (const folder of [IN_MEMORY, tmpdir()]) {
    const path = join(folder, `rearguard-${crypto.randomUUID()}`);
    try {
      const fd = openSync(path, 'wx+', 0o600);
      rmSync(path, { force: true });
      try {
        // A folder in memory may be full, which only a write tells.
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
