import { exposeSolver } from 'rearguard/worker';

exposeSolver((task, context) => {
  if (task === 'fail') throw new Error('failed');
  if (task === 'crash') self.close();
  if (task === 'crash' || task === 'hang') return new Promise(() => undefined);
  if (task === 'report') context.reportProgress('halfway');
  return task;
});
