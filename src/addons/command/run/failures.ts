import { closeSync, fstatSync, ftruncateSync, openSync, statSync, writeFileSync } from 'node:fs';
import type { DeadLetter } from '../../../base/contract/outcome.js';
import { UsageError } from '../command-line.js';
import { STDIN } from './input-files.js';
import { jsonLine, plainError } from './json-line.js';
import type { RunArguments } from './run-arguments.js';
import type { RunScreen } from './run-screen.js';
import type { BrokenLine } from './task-reader.js';

/** Failures that are named on stderr. The others are only counted there. */
const MOST_NAMED = 10;
const MOST_TEXT = 100;

const short = (text: string): string => (text.length > MOST_TEXT ? `${text.slice(0, MOST_TEXT)}…` : text);

/** Tells of each task that has failed and of each broken line: on stderr, in the dead letter file, among the outcomes. */
export class Failures {
  count = 0;
  private readonly screen: RunScreen;
  private readonly withOutcomes: boolean;
  private readonly file: number | undefined;
  private readonly journal: RunArguments['journal'];

  /** @throws UsageError: the file cannot be written, or the tasks come from it. */
  constructor(screen: RunScreen, { outcomes, dead, files, journal }: RunArguments) {
    this.screen = screen;
    this.withOutcomes = outcomes;
    this.journal = journal;
    if (dead !== undefined) this.file = openDeadFile(dead, files);
  }

  /** Removes what an earlier run has written, unless this run goes on with it: then those tasks are not solved again. */
  begin(): void {
    const goesOn = this.journal?.resume === true && !this.journal.retryFailed;
    // A pipe, such as >(gzip > dead.gz), holds nothing old.
    if (this.file !== undefined && !goesOn && fstatSync(this.file).isFile()) ftruncateSync(this.file);
  }

  task({ task, error, attempts }: DeadLetter<unknown>): void {
    this.add(jsonLine(task), error, { task, error: plainError(error), attempts });
  }

  /** The task was solved, but its result cannot be written. The promise resolves once that is told. */
  unwritable(task: unknown, cause: Error): Promise<void> | undefined {
    const error = new Error(`the result is no JSON: ${cause.message.split('\n')[0]}`);
    return this.add(jsonLine(task), error, { task, error: plainError(error), attempts: 1 });
  }

  line({ at, input, error }: BrokenLine): void {
    this.add(at, error, { at, input, error: plainError(error) });
  }

  /** Keeps tasks that were read and not solved, because the run was interrupted. With a journal, the next run solves them. */
  givenUp(tasks: readonly unknown[], error: Error): void {
    if (this.file === undefined || this.journal) return;
    for (const task of tasks) this.keep(jsonLine({ task, error: plainError(error), attempts: 0 }));
  }

  close(): void {
    if (this.file !== undefined) closeSync(this.file);
    const unnamed = this.count - MOST_NAMED;
    if (unnamed > 0) {
      const hint = this.file === undefined ? '; --dead FILE keeps them all' : '';
      this.screen.messages.line(`rearguard run: ${unnamed.toLocaleString('en-US')} more failed${hint}`);
    }
  }

  private add(what: string, error: Error, record: object): Promise<void> | undefined {
    this.count++;
    const { name, message } = plainError(error);
    if (this.count <= MOST_NAMED) this.screen.messages.line(`rearguard run: ${short(what)}: ${name}: ${message}`);
    if (this.file === undefined && !this.withOutcomes) return undefined;
    const text = jsonLine(record);
    this.keep(text);
    return this.withOutcomes ? this.screen.results.line(text) : undefined;
  }

  private keep(text: string): void {
    if (this.file !== undefined) writeFileSync(this.file, `${text}\n`);
  }
}

function openDeadFile(file: string, inputs: readonly string[]): number {
  try {
    const old = statSync(file, { throwIfNoEntry: false });
    const isInput = inputs.some((input) => {
      const other = input === STDIN ? undefined : statSync(input);
      return old !== undefined && other !== undefined && other.ino === old.ino && other.dev === old.dev;
    });
    if (isInput) throw new Error('the tasks come from this file');
    return openSync(file, 'a');
  } catch (error) {
    throw new UsageError(`--dead: cannot write ${file}: ${(error as Error).message}`);
  }
}
