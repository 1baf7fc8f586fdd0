import { exposeSolver } from 'rearguard/worker';

exposeSolver((query: string, context) => {
  if (query === 'endless') {
    self.postMessage('blocking');
    while (!context.aborted);
  }
  return query;
});
