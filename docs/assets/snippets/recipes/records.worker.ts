import { readFile } from 'node:fs/promises';
import { exposeSolver } from 'rearguard/worker';

export default exposeSolver(async (file: { path: string; large: boolean }, context) => {
  if (file.large) context.recycleWorker();
  const records: unknown[] = JSON.parse(await readFile(file.path, 'utf8'));
  return `${file.path}: ${records.length} records`;
});
