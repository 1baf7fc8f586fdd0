import { exposeSolver } from 'rearguard/worker';

export default exposeSolver((value) => value * 2);
