import type { WorkerSource } from '../../../base/types/worker-source.js';
import { namedSolver, spreadArgs } from '../../../pool/extension.js';
import type { RunArguments } from './run-arguments.js';

/** Applies `--spread` and `--solver` to the worker file. */
export function adaptWorker({ worker: file, spread, solver }: RunArguments): WorkerSource<unknown, unknown> {
  // The worker rejects tasks that are not arrays.
  const worker = spread ? (spreadArgs(file) as WorkerSource<unknown, unknown>) : file;
  return solver === undefined ? worker : namedSolver(worker, solver);
}
