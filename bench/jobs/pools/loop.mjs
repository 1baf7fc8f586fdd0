// A plain loop on the main thread, for a synchronous solver.
import { solve } from '../solvers.mjs';

export const open = () => ({
  run(tasks, take) {
    for (const task of tasks) take(solve(task));
  },
  close() {},
});
