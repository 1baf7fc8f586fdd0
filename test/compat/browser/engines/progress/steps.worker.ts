import { exposeSolver } from 'rearguard/worker';

exposeSolver((count: number, context) => {
  // A negative count crashes the first attempt.
  if (count < 0 && context.attempt === 1) {
    self.close();
    return new Promise(() => undefined);
  }
  for (let step = 1; step <= Math.abs(count); step++) context.reportProgress(step);
  return 'done';
});
