import { exposeBatchSolver } from 'rearguard/worker';

export default exposeBatchSolver((tasks: string[]) => {
  if (tasks.includes('!')) throw new Error('bad');
  return tasks.map(() => tasks.join(''));
});
