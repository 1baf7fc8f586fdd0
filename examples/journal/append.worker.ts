import { appendFile } from 'node:fs/promises';
import { exposeSolver } from 'rearguard/worker';

export default exposeSolver(async (count: number) => {
  await appendFile('counts.txt', `${count}\n`);
  return count;
});
