// The input of a command: turns the lines and records of files or standard input into tasks, and notes their places.

import type { Readable } from 'node:stream';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { noop } from 'rxjs';
import { isRecord } from '../../../options/rules.js';
import { lastStep } from '../../../utils/iterators.js';
import { UsageError } from '../flags.js';
import { jsonLine } from '../output/json-lines.js';
import { type Blocks, type InputFormat, readBlocks } from './formats.js';
import {
  ENCODING_HINT,
  FormatError,
  GZIP_HINT,
  GZIP_START,
  type InputLine,
  type InputRecord,
  isBlank,
  isRegularInput,
  openInput,
  STDIN,
  UndecodableLine,
} from './lines.js';
import { checkFields, fieldOf, parseSecretJson, type TaskFields } from './parse-task.js';

/** A bracket alone, before an object, array or string, or with a comma at the end. `[INFO] text` does not match. */
const ARRAY_START = /^\[(?:$|\s*[{["]|.*,$)/;
/** How long a pipe may take to end after a first line that is an array. Its writer may be waiting for the result. */
const END_OF_PIPE_MS = 1_000;
const JSON_HINT = '. Each line must be a JSON value; for plain text, use --lines; for CSV, use --format csv';
/** When a reader has this many jumps, it forgets the older half, so that its memory stays bounded. */
const MAX_JUMPS = 100_000;

/** A task that is not on the line after the previous task: it follows a blank or invalid line, or begins a file. */
interface Jump {
  /** The number of tasks before it, in all files. */
  readonly position: number;
  readonly fileIndex: number;
  /** The line number minus the position, for this task and all up to the next jump. */
  readonly offset: number;
}

/** An input line that is not a valid task. */
export interface InvalidLine {
  /** The file and line number, such as `tasks.ndjson:12`. */
  readonly at: string;
  readonly input: string;
  readonly error: Error;
}

type Input = InputLine | InputRecord;

/** What a `TaskReader` expects of its input. */
export interface TaskFormat extends InputFormat, TaskFields {
  readonly spread?: boolean | undefined;
  /** The run stops at any invalid line, so the first line is reported like the others. */
  readonly 'fail-fast'?: boolean | undefined;
  /** An incremental run forgets the tasks that it does not read, so each of its files must have one. */
  readonly journal?: { readonly incremental?: boolean | undefined } | undefined;
}

/** The callbacks of a `TaskReader`. */
export interface ReaderEvents {
  /** Called after each read, also at the end of an empty input. */
  read(): void;
  broken(line: InvalidLine): void;
  /** Returns a promise while the output applies backpressure. */
  waitForDrain(): Promise<void> | undefined;
}

/**
 * Reads tasks from files. It implements the async iterator by hand, because a generator could not be closed while it
 * waits for input.
 *
 * An invalid line is reported and skipped. If the first line is invalid, the input probably has the wrong format, and
 * reading fails with a `UsageError`. So it does at any file that is not what its name or the flags say.
 */
export class TaskReader implements AsyncIterableIterator<unknown> {
  /** Tells the pool that `return()` ends a pending `next()`; see `endsReads`. */
  readonly returnEndsReads = true;
  private readonly files: readonly string[];
  private readonly format: TaskFormat;
  private readonly events: ReaderEvents;
  private fileIndex = -1;
  private stream: Readable | undefined;
  /** The rest of the current file. */
  private blocks: Blocks | undefined;
  private block: readonly Input[] = [];
  /** A read of `blocks` that `endsAfterFirstLine` has begun. */
  private readAhead: ReturnType<Blocks['next']> | undefined;
  private indexInBlock = 0;
  private lineNumber = 0;
  /** The number of valid tasks so far, in all files. */
  private taskCount = 0;
  private readonly jumps: Jump[] = [];
  /** The indexes of the files that are JSON arrays, whose tasks have numbers instead of lines. */
  private readonly arrayFiles = new Set<number>();
  /** Once a task was an array, a file with only one array is no sign of a wrong format. */
  private hasArrayTasks = false;

  constructor(files: readonly string[], format: TaskFormat, events: ReaderEvents) {
    this.files = files;
    this.format = format;
    this.events = events;
  }

  /** The file and number of the line that was read last. */
  get at(): string {
    return this.nameLine(this.fileIndex, this.lineNumber);
  }

  /** Returns the file and line of a task that was read, or else its position, if its jump is forgotten. */
  lineOf(position: number): string {
    const jump = this.jumps.findLast((each) => each.position <= position);
    return jump ? this.nameLine(jump.fileIndex, position + jump.offset) : `the task at index ${position}`;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /**
   * Returns the next valid task of the current block, and reads further blocks until it finds one or the input ends.
   */
  async next(): Promise<IteratorResult<unknown>> {
    for (;;) {
      // While the output is full, no more input is read.
      const drained = this.events.waitForDrain();
      if (drained) await drained;
      while (this.indexInBlock < this.block.length) {
        const line = this.block[this.indexInBlock++] as Input;
        this.lineNumber = isParsed(line) ? line.line : this.lineNumber + 1;
        // Blank lines between JSON values are ignored. With `--lines`, a blank line is a task.
        if (!this.format.lines && isBlank(line)) continue;
        const task = this.parse(line);
        // `parse` wraps the task, which may be `null` or 0. It returns nothing for an invalid line, which it has
        // reported.
        if (!task) continue;
        if (Array.isArray(task.value) && !this.hasArrayTasks) await this.checkFirstArray(task.value, line);
        return { done: false, value: task.value };
      }
      const hasMore = await this.readBlock();
      this.events.read();
      if (!hasMore) return lastStep();
    }
  }

  /** Stops reading: skips the remaining files and lines, and destroys the stream, which ends a pending read. */
  async return(): Promise<IteratorResult<unknown>> {
    this.fileIndex = this.files.length;
    this.block = [];
    this.stream?.destroy();
    return lastStep();
  }

  /**
   * Returns the task of a line, or reports the line as invalid and returns undefined. Throws a `UsageError` if the line
   * shows that the input has the wrong format.
   */
  private parse(line: Input): { readonly value: unknown } | undefined {
    try {
      const value = this.taskOf(line);
      this.countTask();
      return { value };
    } catch (thrown) {
      const error = thrown as Error;
      const { at } = this;
      const input = typeof line === 'string' ? line : (line.text ?? jsonLine((line as InputRecord).value));
      // Gzip and JSON arrays are recognised by how they begin: on the first line of a file, or before the first task.
      const isAtStart = this.isAtFirstLine || this.taskCount === 0;
      const advice = isAtStart && conversionAdvice(input, error);
      if (advice) throw new UsageError(`${at}: ${advice}`);
      // An invalid line before any task suggests that all lines will fail. But a RangeError means that the format
      // is right: the line is valid JSON that exceeds a limit, or a row with a value missing.
      const isWrongFormat = this.taskCount === 0 && !(error instanceof RangeError);
      // A wrong format ends the run with a usage error. The exception is `--fail-fast`, where the line is reported
      // below like any other failure, which also stops the run.
      if (isWrongFormat && !this.format['fail-fast']) {
        throw new UsageError(`${at}: ${error.message}${error instanceof SyntaxError ? JSON_HINT : ''}`);
      }
      this.events.broken({ at, input, error });
      return undefined;
    }
  }

  /** @throws Error: the line or record is not a valid task. */
  private taskOf(line: Input): unknown {
    const { format } = this;
    if (typeof line === 'string') return format.lines ? line : checkFields(parseSecretJson(line), format);
    if (line instanceof UndecodableLine) throw new Error(`the line is not valid UTF-8. ${ENCODING_HINT}`);
    if (line.error) throw line.error;
    // An empty cell is how a row lacks a value. As an id, it would make all such rows one task.
    const empty = line.text && [format.id, format.priority].find((field) => field && fieldOf(line.value, field) === '');
    if (empty) throw new RangeError(`the field ${empty} is empty`);
    return checkFields(line.value, format);
  }

  private get isAtFirstLine(): boolean {
    return this.lineNumber === (this.format['skip-lines'] ?? 0) + 1;
  }

  /** Counts the task on the current line, and records what `lineOf` needs to find that line again. */
  private countTask(): void {
    const { jumps, fileIndex } = this;
    const position = this.taskCount++;
    const offset = this.lineNumber - position;
    const last = jumps.at(-1);
    if (last?.offset === offset && last.fileIndex === fileIndex) return;
    if (jumps.length === MAX_JUMPS) jumps.splice(0, MAX_JUMPS / 2);
    jumps.push({ position, fileIndex, offset });
  }

  private nameLine(fileIndex: number, lineNumber: number | undefined): string {
    const file = this.files[fileIndex] === STDIN ? 'stdin' : (this.files[fileIndex] as string);
    if (lineNumber === undefined) return file;
    return this.arrayFiles.has(fileIndex) ? `${file}, element ${lineNumber}` : `${file}:${lineNumber}`;
  }

  /** Throws a `UsageError` if the array holds only objects and is its whole file, as from `JSON.stringify(tasks)`. */
  private async checkFirstArray(array: readonly unknown[], line: Input): Promise<void> {
    this.hasArrayTasks = true;
    const mayBeList = !isParsed(line) && this.isAtFirstLine && !this.format.spread && array.every(isRecord);
    if (!mayBeList || !(await this.endsAfterFirstLine())) return;
    throw new UsageError(
      `${this.at}: the input is one JSON array. If it is meant as one task, put an empty line before it. ` +
        'For a task per element, use --format json',
    );
  }

  /** Whether only blank lines follow in the current file. Reads ahead to find out, and keeps what it has read. */
  private async endsAfterFirstLine(): Promise<boolean> {
    const file = this.files[this.fileIndex] as string;
    const isPipe = !isRegularInput(file);
    // If this thread was blocked, the timer fires before the pipe is polled. One more turn lets its end arrive first.
    const timeouts = isPipe ? [sleep(END_OF_PIPE_MS, undefined, { ref: false }).then(nextTurn)] : [];
    while (this.block.slice(1).every(isBlank)) {
      this.readAhead = this.blocks?.next();
      // After a timeout or an error, `readBlock` takes over this read.
      const step = await Promise.race([this.readAhead, ...timeouts]).catch(noop);
      if (!step) return false;
      if (step.done) return true;
      this.block = this.block.concat(step.value);
      this.readAhead = undefined;
    }
    return false;
  }

  /** Reads the next block of lines, moving to the next file if necessary. Returns false after the last file. */
  private async readBlock(): Promise<boolean> {
    while (this.fileIndex < this.files.length) {
      const step = await (this.readAhead ?? this.blocks?.next())?.catch((error) => this.refuse(error));
      this.readAhead = undefined;
      if (step && !step.done) {
        this.block = step.value;
        this.indexInBlock = 0;
        if (isElement(this.block[0])) this.arrayFiles.add(this.fileIndex);
        return true;
      }
      // The current file has ended, or none is open yet.
      if (step) this.checkHadTask();
      this.fileIndex++;
      this.lineNumber = this.format['skip-lines'] ?? 0;
      const file = this.files[this.fileIndex];
      if (file === undefined) break;
      this.stream = openInput(file);
      this.blocks = readBlocks(file, this.stream, this.format);
    }
    return false;
  }

  /** The journal refuses an input that is empty as a whole, but cannot see that one file of several is. */
  private checkHadTask(): void {
    const { files, fileIndex } = this;
    const needsTask = this.format.journal?.incremental && files.length > 1 && fileIndex < files.length;
    if (!needsTask || this.jumps.at(-1)?.fileIndex === fileIndex) return;
    const file = this.nameLine(fileIndex, undefined);
    throw new UsageError(`${file} has no task, as after a failed export. If its tasks are really gone, leave it out`);
  }

  /** Throws the error that has ended the current file, with its place if the file is at fault. */
  private refuse(error: unknown): never {
    if (!(error instanceof FormatError)) throw error;
    throw new UsageError(`${this.nameLine(this.fileIndex, error.line)}: ${error.message}`);
  }
}

const isParsed = (line: Input): line is InputRecord => typeof line === 'object' && 'line' in line;
const isElement = (line: Input | undefined): boolean => typeof line === 'object' && line.text === undefined;

/** Recognises other formats by their invalid first line, and says how to read them. */
function conversionAdvice(line: string, error: Error): string | undefined {
  if (line.startsWith(GZIP_START)) return GZIP_HINT;
  if (!(error instanceof SyntaxError)) return undefined;
  // The CR of a CRLF is no longer part of the line.
  if (line.includes('\r')) return "the lines end with CR alone. Use: tr '\\r' '\\n' < FILE | rearguard …";
  if (!ARRAY_START.test(line.trim())) return undefined;
  return 'the input looks like a JSON array that spans lines. Use --format json';
}
