import { exposeScheduler } from 'rearguard/worker';
import { arithmetic } from './tasks.ts';

export default exposeScheduler((options: { seed: number; fast: boolean }) => {
  console.log(`process: the scheduler has PID ${process.pid}`);
  return arithmetic(options);
});
