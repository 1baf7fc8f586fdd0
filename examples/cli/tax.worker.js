import { exposeSolver } from 'rearguard/worker';

export default exposeSolver(({ id, net }) => {
  if (net < 0) throw new RangeError(`order ${id} has a negative amount`);
  return { id, gross: net * 1.2 };
});
