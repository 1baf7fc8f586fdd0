import { exposeSolver } from 'rearguard/worker';

export default exposeSolver((value: number): number => value * 2);
