import { closeSync, fstatSync, ftruncateSync, openSync, realpathSync, statSync, unlinkSync } from 'node:fs';
import type { DeadLetter } from '../../../base/types/outcome.js';
import { errorLocation, withLocation } from '../../monitor/report/error-location.js';
import { UsageError } from '../command-line.js';
import { STDIN } from './input-files.js';
import { jsonLine, noJsonError, plainError, taskLine } from './json-line.js';
import { AppendedFile, type OutputFile, ReplayedFile } from './output-files.js';
import type { RunArguments } from './run-arguments.js';
import { hasContent, walOf } from './run-files.js';
import { statOf } from './stat.js';
import type { InvalidLine } from './task-reader.js';
import type { TerminalOutput } from './terminal-output.js';

/** Maximum number of failures that are printed on stderr. Further ones are only counted. */
const MAX_LISTED = 10;
const MAX_TEXT_LENGTH = 100;

const short = (text: string): string => (text.length > MAX_TEXT_LENGTH ? `${text.slice(0, MAX_TEXT_LENGTH)}…` : text);

const letter = (task: string, error: Error, attempts: number): string =>
  `{"task":${task},"error":${JSON.stringify({ ...plainError(error), at: errorLocation(error) })},"attempts":${attempts}}`;

/** Reports failed tasks and invalid input lines on stderr, in the dead letter file and in the printed outcomes. */
export class Failures {
  count = 0;
  private readonly terminal: TerminalOutput;
  /** A hint that tells the user how to see all failures. */
  private readonly listAllHint: string;
  private readonly withOutcomes: boolean;
  private readonly file: DeadLetterFile | undefined;
  private readonly journal: RunArguments['journal'];

  /** @throws UsageError: the file cannot be written. */
  constructor(terminal: TerminalOutput, args: RunArguments) {
    const { outcomes, dead, journal } = args;
    this.terminal = terminal;
    this.listAllHint = args.queue
      ? `rearguard queue dead ${args.queue.name} prints them all`
      : 'use --dead FILE to save them all';
    this.withOutcomes = outcomes;
    this.journal = journal;
    if (dead === undefined) return;
    try {
      this.file = openDeadLetterFile(dead, args);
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

  line({ at, input, error }: InvalidLine): void {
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
    const unnamed = this.count - MAX_LISTED;
    if (unnamed > 0) {
      const hint = this.file === undefined ? `; ${this.listAllHint}` : '';
      this.terminal.messages.line(`rearguard run: ${unnamed.toLocaleString('en-US')} more failed${hint}`);
    }
  }

  private add(what: string, error: Error, record: string): Promise<void> | undefined {
    this.count++;
    const { name, message } = plainError(error);
    if (this.count <= MAX_LISTED)
      this.terminal.messages.line(`rearguard run: ${short(what)}: ${withLocation(`${name}: ${message}`, error)}`);
    this.keep(record);
    return this.withOutcomes ? this.terminal.results.line(record) : undefined;
  }

  private keep(record: string): void {
    this.file?.write(`${record}\n`);
  }
}

/** The file of `--dead`. */
interface DeadLetterFile extends OutputFile {
  /** Removes what an earlier run has written, unless this run resumes it. */
  begin?(): void;
}

function openDeadLetterFile(path: string, args: RunArguments): DeadLetterFile {
  const { journal, output } = args;
  const isResumed = journal !== undefined && !journal.retryFailed && hasContent(journal.file);
  // A pipe, such as >(gzip > dead.gz), has no previous content to clear.
  const isFile = statOf(path)?.isFile() ?? true;
  // For `--output`, the journal delivers all failures again.
  if (isFile && isResumed && output !== undefined) return new ReplayedFile(path, () => undefined);
  const wal = isFile ? walOf(args, 'dead') : undefined;
  let fd = openSync(path, 'a');
  let file = new AppendedFile(fd, wal);
  let isStale = isFile && !isResumed && fstatSync(fd).size > 0;
  const begin = (): void => {
    if (!isStale) return;
    isStale = false;
    const fresh = args.files.includes(STDIN) ? replaced(path) : undefined;
    if (fresh === undefined) return ftruncateSync(fd);
    closeSync(fd);
    fd = fresh;
    file = new AppendedFile(fd, wal);
  };
  return {
    begin,
    write(chunk) {
      begin();
      file.write(chunk);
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
