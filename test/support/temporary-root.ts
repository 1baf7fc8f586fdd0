import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestProject } from 'vitest/node';

/**
 * A global setup. It gives the run a temporary folder of its own and removes it at the end, with all that killed
 * processes could not remove. The name is short, because the path of a socket may have only about 100 bytes.
 */
export default function setup(project: TestProject): (() => void) | undefined {
  // Each project inherits this setup.
  if (!project.isRootProject()) return undefined;
  // On macOS the folder is behind a symbolic link, and messages name real paths.
  const folder = realpathSync(mkdtempSync(join(tmpdir(), 'rg-')));
  // Windows reads TEMP.
  Object.assign(process.env, { TMPDIR: folder, TEMP: folder });
  const remove = (): void => rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  // Ctrl-C skips the teardown.
  process.once('exit', remove);
  return remove;
}
