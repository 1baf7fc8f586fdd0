import { readJournal } from '../../journal/read-journal.js';
import { number } from '../../monitor/terminal/format-numbers.js';
import type { RunArguments } from './run-arguments.js';
import type { RunScreen } from './run-screen.js';

/** The tasks that a resumed run passes over. */
export interface Earlier {
  readonly done: number;
  readonly failed: number;
}

/** Says how far the runs before a resumed one have come. Undefined if there is no journal that can be read. */
export async function tellEarlier({ journal }: RunArguments, screen: RunScreen): Promise<Earlier | undefined> {
  if (!journal?.resume) return undefined;
  // The run itself begins, mends or refuses a journal that is missing or damaged.
  const summary = await readJournal(journal.file)
    .summary()
    .catch(() => undefined);
  if (!summary) return undefined;
  const { done, failed } = summary;
  const again = journal.retryFailed && failed > 0 ? ': those are solved again' : '';
  if (done + failed > 0) {
    screen.messages.line(`rearguard run: earlier runs: ${number(done)} done, ${number(failed)} failed${again}`);
  }
  return { done, failed: journal.retryFailed ? 0 : failed };
}

/** Estimates how many of the tasks are left. It is exact if the input is the same as before. */
export function leftOf(tasks: number | undefined, earlier: Earlier | undefined): number | undefined {
  if (tasks === undefined || !earlier) return tasks;
  const left = tasks - earlier.done - earlier.failed;
  return left > 0 ? left : undefined;
}
