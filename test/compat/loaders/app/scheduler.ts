import { exposeScheduler } from 'rearguard/worker';

export default exposeScheduler((): number[] => [21]);
