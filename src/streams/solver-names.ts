// The named solvers of a pool, against which its streams and calls are checked.

import { closestName } from '#platform';
import { OptionError } from '../errors.js';
import { invalidOption } from '../options/rules.js';
import { describeValue } from '../utils/describe.js';
import type { Ending } from '../utils/ending.js';

export class SolverNames {
  /** Unknown until the first worker is ready. */
  known: readonly string[] | undefined;

  /** Returns an error if the workers are known to lack this solver. */
  check(name: string | undefined): Ending {
    const error = this.known && solverNameError(name, this.known);
    return error && { error };
  }
}

/**
 * Returns why a worker cannot solve tasks with this solver name, or undefined if it can.
 *
 * @param names - the names of the worker's solvers. It is empty if there is only a default solver; alongside named
 *   solvers, the default one is listed as `''`.
 */
function solverNameError(solver: string | undefined, names: readonly string[]): OptionError | undefined {
  const hasOnlyDefault = names.length === 0;
  const isKnown = hasOnlyDefault ? solver === undefined : names.includes(solver ?? '');
  if (isKnown) return undefined;
  if (hasOnlyDefault) return invalidOption('solver', solver, 'omitted, because the worker does not call exposeSolvers');
  const all = names.filter(Boolean).join(', ');
  if (solver === undefined) {
    return new OptionError(
      'solver',
      solver,
      `solver is missing: pass one of ${all} to pool.solver(), namedSolver() or --solver`,
    );
  }
  const near = closestName(solver, names);
  const suggestion = near === undefined ? '' : `; did you mean "${near}"?`;
  return new OptionError('solver', solver, `solver must be one of ${all}: got ${describeValue(solver)}${suggestion}`);
}
