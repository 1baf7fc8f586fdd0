import { namedSolver, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import type solvers from './text.worker.ts';

const worker: WorkerOf<typeof solvers> = new URL('./text.worker.ts', import.meta.url);

pullFrom(['one', 'two'])
  .pipe(solveWith(namedSolver(worker, 'hash'), { ordered: true }))
  .subscribe((hash) => console.log(hash));
