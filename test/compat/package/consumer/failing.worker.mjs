import { exposeSolver } from 'rearguard/worker';

export default exposeSolver((task) => {
  throw new RangeError(`cannot solve ${task}`);
});
