import { exposeSolver } from 'rearguard/worker';

export const serve = async (solve) => {
  await Promise.resolve();
  exposeSolver(solve);
};
