import type { Readable } from 'node:stream';
import { UsageError } from '../command-line.js';
import { openInput, STDIN } from './input-files.js';
import { type Line, readLines, UndecodableLine } from './line-reader.js';
import { parseJson } from './parse-json.js';

/** An input line that is not a valid task. */
export interface InvalidLine {
  /** The file and line number, such as `tasks.ndjson:12`. */
  readonly at: string;
  readonly input: string;
  readonly error: Error;
}

export interface TaskFormat {
  readonly lines: boolean;
  /** Fields that each task must have. */
  readonly key: string | undefined;
  readonly priority: string | undefined;
  readonly id: string | undefined;
}

/** The callbacks of a `TaskReader`. */
export interface ReaderEvents {
  /** Called once, on the first input or at the end of an empty input. */
  started(): void;
  broken(line: InvalidLine): void;
  /** Returns a promise while the output applies backpressure. */
  waitForDrain(): Promise<void> | undefined;
}

/**
 * Reads tasks from files. It implements the async iterator by hand, because a generator could not be closed while it
 * waits for input.
 *
 * An invalid line is reported and skipped. If the first line is invalid, the input probably has the wrong format, and
 * reading fails with a `UsageError`.
 */
export class TaskReader implements AsyncIterableIterator<unknown> {
  readonly returnEndsReads = true;
  private readonly files: readonly string[];
  private readonly format: TaskFormat;
  private readonly events: ReaderEvents;
  private fileIndex = -1;
  private stream: Readable | undefined;
  private blocks: AsyncIterator<readonly Line[], void> | undefined;
  private block: readonly Line[] = [];
  private next_ = 0;
  private lineNumber = 0;
  private hasTask = false;
  private hasStarted = false;

  constructor(files: readonly string[], format: TaskFormat, events: ReaderEvents) {
    this.files = files;
    this.format = format;
    this.events = events;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<unknown>> {
    for (;;) {
      const waitForDrain = this.events.waitForDrain();
      if (waitForDrain) await waitForDrain;
      while (this.next_ < this.block.length) {
        const line = this.block[this.next_++] as Line;
        this.lineNumber++;
        if (!this.format.lines && typeof line === 'string' && line.trim() === '') continue;
        const task = this.parse(line);
        if (task) return { done: false, value: task.value };
      }
      const hasMore = await this.readBlock();
      if (!this.hasStarted) this.events.started();
      this.hasStarted = true;
      if (!hasMore) return { done: true, value: undefined };
    }
  }

  async return(): Promise<IteratorResult<unknown>> {
    this.fileIndex = this.files.length;
    this.block = [];
    this.stream?.destroy();
    return { done: true, value: undefined };
  }

  private parse(line: Line): { readonly value: unknown } | undefined {
    try {
      if (line instanceof UndecodableLine) throw new Error('the line is not valid UTF-8');
      const value = this.format.lines ? line : parseTask(line, this.format);
      this.hasTask = true;
      return { value };
    } catch (thrown) {
      const error = thrown as Error;
      const file = this.files[this.fileIndex] as string;
      const at = `${file === STDIN ? 'stdin' : file}:${this.lineNumber}`;
      // A RangeError means that the line is valid JSON but exceeds a limit, so the format is right.
      if (!this.hasTask && !(error instanceof RangeError))
        throw new UsageError(`${at}: ${error.message}${this.hint(error)}`);
      this.events.broken({ at, input: line instanceof UndecodableLine ? line.text : line, error });
      return undefined;
    }
  }

  private hint(error: Error): string {
    return error instanceof SyntaxError ? '. Each line must be a JSON value; for plain text, use --lines' : '';
  }

  /** Reads the next block of lines, moving to the next file if necessary. Returns false after the last file. */
  private async readBlock(): Promise<boolean> {
    while (this.fileIndex < this.files.length) {
      const step = await this.blocks?.next();
      if (step && !step.done) {
        this.block = step.value;
        this.next_ = 0;
        return true;
      }
      this.fileIndex++;
      this.lineNumber = 0;
      const file = this.files[this.fileIndex];
      if (file === undefined) break;
      this.stream = openInput(file);
      this.blocks = readLines(this.stream);
    }
    return false;
  }
}

/** @throws if the line is not valid JSON, or lacks a field */
export function parseTask(line: string, { key, priority, id }: TaskFormat): unknown {
  const task: unknown = parseJson(line);
  for (const field of [key, id]) {
    if (field !== undefined && fieldOf(task, field) === undefined) throw new Error(`the task has no field ${field}`);
  }
  if (priority !== undefined && !['number', 'bigint'].includes(typeof fieldOf(task, priority))) {
    throw new Error(`the field ${priority} of the task must be a number`);
  }
  return task;
}

/** Looks up a field. `user.id` matches a field with that exact name, or else `id` inside `user`. */
export function fieldOf(task: unknown, field: string): unknown {
  if (typeof task !== 'object' || task === null) return undefined;
  if (Object.hasOwn(task, field)) return Reflect.get(task, field);
  const dot = field.indexOf('.');
  const outer = dot < 0 ? undefined : field.slice(0, dot);
  if (outer === undefined || !Object.hasOwn(task, outer)) return undefined;
  return fieldOf(Reflect.get(task, outer), field.slice(dot + 1));
}
