// The worker file. It compresses one file per task.
import { exposeSolver } from 'rearguard/worker';
import { compress } from './compress.ts';

export default exposeSolver((path: string, { taskId, attempt }) => {
  // This kills the worker thread in the middle of the first task. Remove the line in your own program.
  if (taskId === 0 && attempt === 1) process.exit(1);
  return compress(path);
});
