import { exposeSolver } from 'rearguard/worker';

export const solver = exposeSolver((task: number) => task * task);
