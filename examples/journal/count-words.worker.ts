import { readFile } from 'node:fs/promises';
import { exposeSolver } from 'rearguard/worker';

export default exposeSolver(async (path: string) => {
  const text = await readFile(path, 'utf8');
  return { path, words: text.match(/\S+/g)?.length ?? 0, countedAt: Date.now() };
});
