import { closestName } from '#platform';
import { describeValue } from '../../base/errors/describe-value.js';
import { OptionError } from '../../base/errors/error-classes.js';
import { refusal } from '../../platform/option-rules.js';

/**
 * Returns why a worker cannot solve tasks with this option `solver`, or undefined if it can.
 *
 * @param names - the names of its solvers; empty if it has only one, without a name. `''` stands for such a one among others
 */
export function solverRefusal(solver: string | undefined, names: readonly string[]): OptionError | undefined {
  if (names.includes(solver ?? '') || (solver === undefined && names.length === 0)) return undefined;
  if (names.length === 0) return refusal('solver', solver, 'left out, because the worker does not call exposeSolvers');
  const all = names.filter(Boolean).join(', ');
  if (solver === undefined) return new OptionError('solver', solver, `solver is missing: give one of ${all}`);
  const near = closestName(solver, names);
  const hint = near === undefined ? '' : `; did you mean "${near}"?`;
  return new OptionError('solver', solver, `solver must be one of ${all}: got ${describeValue(solver)}${hint}`);
}
