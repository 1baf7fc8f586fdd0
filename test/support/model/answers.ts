import type { LeaseId } from '../../../src/base/contract/task.js';
import type { Command, PlanEvent } from '../../../src/dispatch/plan/model/events-and-commands.js';
import { taskOf } from '../../../src/dispatch/plan/model/leases.js';
import type { PlanState } from '../../../src/dispatch/plan/model/plan-state.js';
import { must } from './broken.js';

/**
 * Checks the effects of an answer: results of open leases reach their consumer, and nothing else does. Call it before the
 * answer is planned, then call the returned check with the commands.
 */
export function checkAnswers(
  state: PlanState,
  { worker, leases, values, failures, ended }: PlanEvent & { type: 'answered' },
): (commands: readonly Command[]) => void {
  const ledger = state.workers.get(worker);
  const failed = new Set(failures?.map(({ position }) => position));
  const results: number[] = [];
  const errors: number[] = [];
  const over: number[] = [];
  values.forEach((_, position) => {
    const lease = typeof leases === 'number' ? leases + position : (leases[position] as LeaseId);
    const task = taskOf(ledger, lease);
    if (task && !ended?.includes(position)) (failed.has(position) ? errors : results).push(task.id);
    else if (task) over.push(task.id);
  });
  return (commands) => {
    const delivered: number[] = [];
    const tried: number[] = [];
    const done: number[] = [];
    for (const command of commands) {
      if (command.type === 'deliver') delivered.push(...command.tasks.map(({ id }) => id));
      if (command.type === 'ended') done.push(command.task.id);
      if (
        command.type === 'fail' ||
        command.type === 'retry' ||
        command.type === 'postponed' ||
        command.type === 'doubt'
      )
        tried.push(command.task.id);
    }
    const facts = () => ({ worker, leases, results, errors, delivered, tried });
    must(isSame(results, delivered), 'what was abandoned is not delivered, and what was not is', facts);
    must(isSame(over, done), 'what has given all is done', facts);
    must(isSame(errors, tried), 'what failed is tried again or has failed for good', facts);
  };
}

const isSame = (a: readonly number[], b: readonly number[]): boolean =>
  a.length === b.length && a.every((each, i) => each === b[i]);
