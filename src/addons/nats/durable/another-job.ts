import { warn } from '#platform';
import { OptionError } from '../../../base/errors/error-classes.js';
import type { RunLedger } from './run-ledger.js';
import type { RunStore } from './run-store.js';

const nameOf = ({ options }: RunStore): string => `the run "${options.run}" of the pool ${options.name}`;

const ID_ADVICE = 'Tasks that hold a time or a random part need the option id, from the first start on';

export const anotherJob = (store: RunStore, why: string): OptionError =>
  new OptionError(
    'run',
    store.options.run,
    `${nameOf(store)} belongs to another job: ${why}. Give the option run another name for this job. If the other job has not ended, start it again to finish it, or delete the stream ${store.state.name} to give it up. ${ID_ADVICE}`,
  );

export const warnOfWaiting = (store: RunStore, why: string): void =>
  warn(`${nameOf(store)} waits for the end of another job with this name: ${why}. ${ID_ADVICE}`);

/** Equal tasks do not prove that two jobs are one. Only the user can say so, by naming the run. */
export function warnOfResuming(store: RunStore, ledger: RunLedger, isOver: boolean): void {
  if (store.options.isNamed) return;
  const { done, failed } = ledger.counts;
  const what = isOver
    ? 'was completed by another controller with the same tasks, so this one has no results'
    : `resumes at task ${ledger.nextOpen(0)}: an earlier controller has delivered ${done + failed} outcomes, which do not come again`;
  warn(`${nameOf(store)} ${what}. To begin anew, give the option run a new name. With run: "main", this is not shown`);
}
