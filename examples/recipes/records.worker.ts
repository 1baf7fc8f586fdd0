import { readFile } from 'node:fs/promises';
import { exposeSolver } from 'rearguard/worker';

export default exposeSolver(async (file: { path: string; large: boolean }, context) => {
  // A worker keeps the memory that its largest task needed, so replace it after this task.
  if (file.large) context.recycleWorker();
  const text = new TextDecoder('utf-8', { fatal: true }).decode(await readFile(file.path));
  const records: unknown = JSON.parse(text);
  if (!Array.isArray(records)) throw new TypeError(`${file.path} must hold an array`);
  return `${file.path}: ${records.length} records`;
});
