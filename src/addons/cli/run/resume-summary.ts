import { realPath } from '../../journal/real-path.js';
import { JournalReader, storageError } from '../../journal/storage/journal-reader.js';
import { number } from '../../monitor/terminal/format-numbers.js';
import type { RunArguments } from './run-arguments.js';
import { hasContent } from './run-files.js';
import type { TerminalOutput } from './terminal-output.js';

/** The tasks that a resumed run skips. */
export interface PreviousCounts {
  readonly done: number;
  readonly failed: number;
}

/**
 * Reports the progress of earlier runs. Returns undefined if there were none.
 *
 * @throws JournalError: the journal cannot be read.
 */
export function printResumeSummary({ journal }: RunArguments, terminal: TerminalOutput): PreviousCounts | undefined {
  if (!journal || !hasContent(journal.file)) return undefined;
  const { done, failed } = countOutcomes(journal.file);
  const again = journal.retryFailed && failed > 0 ? ' (will be retried)' : '';
  if (done + failed > 0) {
    terminal.messages.line(`rearguard run: earlier runs: ${number(done)} done, ${number(failed)} failed${again}`);
  }
  return { done, failed: journal.retryFailed ? 0 : failed };
}

/** The run verifies every row of the journal, so this does not. */
function countOutcomes(path: string): PreviousCounts {
  let journal: JournalReader | undefined;
  try {
    journal = new JournalReader(path, realPath(path));
    return { done: journal.count('done'), failed: journal.count('failed') };
  } catch (error) {
    throw storageError(path, 'read', error);
  } finally {
    journal?.close();
  }
}

/** Estimates how many of the tasks are left. It is exact if the input is the same as before. */
export function remainingTasks(tasks: number | undefined, earlier: PreviousCounts | undefined): number | undefined {
  if (tasks === undefined || !earlier) return tasks;
  const left = tasks - earlier.done - earlier.failed;
  return left > 0 ? left : undefined;
}
