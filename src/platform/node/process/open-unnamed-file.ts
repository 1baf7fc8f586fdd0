import { closeSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeThrown } from '../../../base/errors/describe-thrown.js';

/** A folder in memory, which only Linux has. */
const IN_MEMORY = '/dev/shm';

/** Opens a new file that no other process can find, with room for its content. It is gone as soon as nobody has it open, whoever dies. */
export function openUnnamedFile(byteLength: number): number {
  let refusal: unknown;
  for (const folder of [IN_MEMORY, tmpdir()]) {
    const path = join(folder, `rearguard-${crypto.randomUUID()}`);
    try {
      const fd = openSync(path, 'wx+', 0o600);
      rmSync(path, { force: true });
      try {
        // A folder in memory may be full, which only a write tells.
        writeSync(fd, new Uint8Array(byteLength));
        return fd;
      } catch (error) {
        closeSync(fd);
        throw error;
      }
    } catch (error) {
      refusal = error;
    }
  }
  throw new Error(`a worker process needs a temporary file (${describeThrown(refusal)})`, { cause: refusal });
}
