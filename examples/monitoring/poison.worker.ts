import { exposeSolver } from 'rearguard/worker';

/** The task 'poison' ends its worker. */
export default exposeSolver((task: string) => {
  if (task === 'poison') process.exit(7);
  return task.length;
});
