// Turns the arguments of a command into the worker of its pool, and reads the data of the workers.

import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { fileVersion } from '../../../base/loader/worker-file.js';
import type { WorkerSource } from '../../../options/types.js';
import { namedSolver, spreadArgs } from '../../pool-api.js';
import { UsageError } from '../flags.js';
import { utf8 } from '../input/lines.js';
import { parseSecretJson } from '../input/parse-task.js';
import type { RunArguments } from './run-arguments.js';

/** @throws UsageError: there is no such file. */
export function checkWorkerFile(worker: URL): void {
  if (fileVersion(worker) === undefined) throw new UsageError(`Worker file not found: ${fileURLToPath(worker)}`);
}

/**
 * Reads the file of `--worker-data`, if there is one. Its numbers are read like those of a task.
 *
 * @throws UsageError: the file cannot be read, or is not one JSON value.
 */
export function readWorkerData(file: string | undefined): unknown {
  if (file === undefined) return undefined;
  try {
    return parseSecretJson(utf8.decode(readFileSync(file)));
  } catch (error) {
    const problem = error instanceof SyntaxError ? `${file} must contain one JSON value` : `cannot read ${file}`;
    throw new UsageError(`--worker-data: ${problem}: ${(error as Error).message}`);
  }
}

/** Applies `--spread` and `--solver` to the worker file. */
export function adaptWorker({ worker: file, spread, solver }: RunArguments): WorkerSource<unknown, unknown> {
  // The worker rejects tasks that are not arrays.
  const worker = spread ? (spreadArgs(file) as WorkerSource<unknown, unknown>) : file;
  return solver === undefined ? worker : namedSolver(worker, solver);
}
