import { exposeSolver } from 'rearguard/worker';

export default exposeSolver((number) => number * number);
