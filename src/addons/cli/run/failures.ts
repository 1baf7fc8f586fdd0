import { closeSync, fstatSync, ftruncateSync, openSync, realpathSync, statSync, unlinkSync } from 'node:fs';
import type { DeadLetter } from '../../../base/types/outcome.js';
import { errorPlace, withPlace } from '../../monitor/report/error-location.js';
import { UsageError } from '../command-line.js';
import { STDIN } from './input-files.js';
import { jsonLine, noJsonError, plainError, taskLine } from './json-line.js';
import { AppendedFile, type OutputFile, ReplayedFile } from './output-files.js';
import type { RunArguments } from './run-arguments.js';
import { hasContent, noteOf } from './run-files.js';
import { statOf } from './stat.js';
import type { BrokenLine } from './task-reader.js';
import type { RunScreen } from './terminal-output.js';

/** Maximum number of failures that are printed on stderr. Further ones are only counted. */
const MOST_NAMED = 10;
const MOST_TEXT = 100;

const short = (text: string): string => (text.length > MOST_TEXT ? `${text.slice(0, MOST_TEXT)}…` : text);

const letter = (task: string, error: Error, attempts: number): string =>
  `{"task":${task},"error":${JSON.stringify({ ...plainError(error), at: errorPlace(error) })},"attempts":${attempts}}`;

/** Reports failed tasks and invalid input lines on stderr, in the dead letter file and in the printed outcomes. */
export class Failures {
  count = 0;
  private readonly screen: RunScreen;
  /** A hint that tells the user how to see all failures. */
  private readonly allAre: string;
  private readonly withOutcomes: boolean;
  private readonly file: DeadFile | undefined;
  private readonly journal: RunArguments['journal'];

  /** @throws UsageError: the file cannot be written. */
  constructor(screen: RunScreen, given: RunArguments) {
    const { outcomes, dead, journal } = given;
    this.screen = screen;
    this.allAre = given.queue
      ? `rearguard queue dead ${given.queue.name} prints them all`
      : '--dead FILE keeps them all';
    this.withOutcomes = outcomes;
    this.journal = journal;
    if (dead === undefined) return;
    try {
      this.file = openDeadFile(dead, given);
    } catch (error) {
      throw new UsageError(`--dead: cannot write ${dead}: ${(error as Error).message}`);
    }
  }

  /** Called when the first input arrives. A run that fails before then leaves the dead letter file untouched. */
  begin(): void {
    this.file?.begin?.();
  }

  /** Reports a failed task. Resolves once the report is written. */
  task({
    task,
    error,
    attempts,
  }: Pick<DeadLetter<unknown>, 'task' | 'attempts'> & { error: Error }): Promise<void> | undefined {
    const text = taskLine(task);
    return this.add(text, error, letter(text, error, attempts));
  }

  /** Reports a task whose result cannot be printed. Resolves once the report is written. */
  unwritable(task: unknown, cause: Error): Promise<void> | undefined {
    return this.task({ task, error: noJsonError(cause), attempts: 1 });
  }

  line({ at, input, error }: BrokenLine): void {
    this.add(at, error, jsonLine({ at, input, error: plainError(error) }));
  }

  /**
   * Records tasks that were read and not solved, because the run was interrupted. With a journal, the next run solves
   * them.
   */
  cancelledTasks(tasks: readonly unknown[], error: Error): void {
    if (this.file === undefined || this.journal) return;
    for (const task of tasks) this.keep(letter(taskLine(task), error, 0));
  }

  /** Called when the run has completed. */
  finish(): void {
    this.file?.finish?.();
  }

  close(): void {
    this.file?.close();
    const unnamed = this.count - MOST_NAMED;
    if (unnamed > 0) {
      const hint = this.file === undefined ? `; ${this.allAre}` : '';
      this.screen.messages.line(`rearguard run: ${unnamed.toLocaleString('en-US')} more failed${hint}`);
    }
  }

  private add(what: string, error: Error, record: string): Promise<void> | undefined {
    this.count++;
    const { name, message } = plainError(error);
    if (this.count <= MOST_NAMED)
      this.screen.messages.line(`rearguard run: ${short(what)}: ${withPlace(`${name}: ${message}`, error)}`);
    this.keep(record);
    return this.withOutcomes ? this.screen.results.line(record) : undefined;
  }

  private keep(record: string): void {
    this.file?.write(`${record}\n`);
  }
}

/** The file of `--dead`. */
interface DeadFile extends OutputFile {
  /** Removes what an earlier run has written, unless this run resumes it. */
  begin?(): void;
}

function openDeadFile(path: string, given: RunArguments): DeadFile {
  const { journal, output } = given;
  const goesOn = journal !== undefined && !journal.retryFailed && hasContent(journal.file);
  // A pipe, such as >(gzip > dead.gz), has no previous content to clear.
  const isFile = statOf(path)?.isFile() ?? true;
  // For `--output`, the journal delivers all failures again.
  if (isFile && goesOn && output !== undefined) return new ReplayedFile(path, () => undefined);
  const note = isFile ? noteOf(given, 'dead') : undefined;
  let fd = openSync(path, 'a');
  let file = new AppendedFile(fd, note);
  let isOld = isFile && !goesOn && fstatSync(fd).size > 0;
  const begin = (): void => {
    if (!isOld) return;
    isOld = false;
    const fresh = given.files.includes(STDIN) ? replaced(path) : undefined;
    if (fresh === undefined) return ftruncateSync(fd);
    closeSync(fd);
    fd = fresh;
    file = new AppendedFile(fd, note);
  };
  return {
    begin,
    write(piece) {
      begin();
      file.write(piece);
    },
    close() {
      file.close();
      closeSync(fd);
    },
  };
}

/**
 * Replaces a file with a new, empty one, because it may still be being read, as in
 * `jq .task dead | rearguard run --dead dead`. The reader keeps the old one. Returns undefined if the folder does not
 * allow that.
 */
function replaced(path: string): number | undefined {
  try {
    const real = realpathSync(path);
    const { mode } = statSync(real);
    unlinkSync(real);
    return openSync(real, 'a', mode);
  } catch {
    return undefined;
  }
}
