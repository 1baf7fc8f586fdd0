import { closeSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeThrown } from '../../../base/errors/describe-thrown.js';

/** A folder in memory, which only Linux has. */
export const IN_MEMORY = '/dev/shm';

/** The other folder is asked for late, because Deno reads it from the environment, which needs a permission. */
const folders = (): string[] => [IN_MEMORY, tmpdir()];

/** Opens a new file that no other process can find, with room for its content. It is gone as soon as nobody has it open, whoever dies. */
export function openUnnamedFile(byteLength: number, among: readonly string[] = folders()): number {
  let refusal: unknown;
  for (const folder of among) {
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
