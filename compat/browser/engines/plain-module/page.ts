import { createPool } from 'rearguard';

const workers = {
  factory: () => new Worker('/plain.worker.js', { type: 'module' }),
  URL: new URL('/plain.worker.js', location.href),
};

export const run = (form: keyof typeof workers) =>
  createPool(workers[form], { size: 1, startTimeout: 3_600_000 }).run(21);
