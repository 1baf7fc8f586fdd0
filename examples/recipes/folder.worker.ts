import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { exposeSolver } from 'rearguard/worker';

/** Returns the size of the files in a folder, and adds a child task for each folder in it. */
export default exposeSolver((folder: string, context) => {
  let bytes = 0;
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) context.enqueue(path);
    else if (entry.isFile()) bytes += statSync(path).size;
  }
  return bytes;
});
