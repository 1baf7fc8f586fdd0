import { exposeScheduler } from 'rearguard/worker';
import { map, range } from 'rxjs';

// This file runs in a child process. If it crashes, the run errors, and the main program lives on.
export default exposeScheduler((count: number) => range(1, count).pipe(map((n) => `This is sentence ${n}`)));
