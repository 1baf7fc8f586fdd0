// What `rearguard run` prints: results, messages and failures, in batches and above the progress display.
// Everything else that a command prints on stdout goes through `printChecked`.

import { Buffer } from 'node:buffer';
import { createInterface } from 'node:readline';
import { PassThrough, type Writable } from 'node:stream';
import { filter, noop, type Observable, type Subscription, take } from 'rxjs';
import { statOf } from '../../../base/platform/node/file-status.js';
import { TaskError } from '../../../errors.js';
import type { FailedAttempt } from '../../../task.js';
import { addTo } from '../../../utils/arithmetic.js';
import { escapeControls, truncate } from '../../../utils/describe.js';
import { errorLocation, withLocation } from '../../report/error-location.js';
import { number } from '../../terminal/format.js';
import { type Progress, showWhileCounting, type Watchable } from '../../terminal/show-progress.js';
import { UsageError } from '../flags.js';
import { placeOf } from '../input/failure-places.js';
import type { InvalidLine } from '../input/task-reader.js';
import { withoutLogins } from '../mask-logins.js';
import type { RunArguments } from '../run/run-arguments.js';
import { appendWhole, type IncrementalFile } from './appended-file.js';
import { jsonLine, plainError, taskLine } from './json-lines.js';
import { type DeadLetterFile, openDeadLetterFile } from './open-files.js';

const FLUSH_LENGTH = 64 * 1024;
/** Maximum number of failures that are printed on stderr. Further ones are only counted. */
const MAX_LISTED = 10;
const MAX_TEXT_LENGTH = 100;
/** The longest invalid line that is kept whole. As JSON, it can be six times as long, and must still fit in a string. */
const MAX_KEPT_LENGTH = 80_000_000;

/**
 * Writes results to stdout and everything else to stderr. If both are the same terminal, both appear above the progress
 * display.
 */
export class TerminalOutput {
  /** The command's own streams. Those of `process` are redirected for the workers. */
  readonly stdout: NodeJS.WriteStream = process.stdout;
  readonly stderr: NodeJS.WriteStream = sharedPipe() ?? process.stderr;
  readonly results: TextOutput;
  readonly messages: TextOutput;
  /** Whether progress is shown, on a terminal or as lines. */
  readonly showsProgress: boolean;
  private readonly restoreOutput: () => void;
  private progress: Progress | undefined;

  /**
   * Also redirects `process.stdout` and `process.stderr`, to which workers print, to the real stderr.
   *
   * @param when - the value of `--progress`
   * @param file - where the results go, if that is a file
   */
  constructor(when: 'auto' | 'always' | 'never' = 'auto', file?: IncrementalFile) {
    const { stdout, stderr } = this;
    this.showsProgress = when === 'always' || (when === 'auto' && stderr.isTTY);
    const write = this.writer(stdout);
    const print: WriteText = (text, written) => write(printable(text, stdout), written);
    // A file gets the results unchanged. Otherwise stdout may be a terminal, where `print` escapes control
    // characters, and prints above the progress display.
    this.results = new TextOutput(stdout, file ? checkedWriter(stdout, file) : print);
    this.messages = new TextOutput(stderr, this.writer(stderr));
    // If stderr fails, there is nowhere to report it, and the run goes on. But if its reader had stalled, Node 26
    // leaves `writableNeedDrain` set, so the run and the pipe of each new worker would wait for `drain` forever.
    stderr.on('error', () => Object.defineProperty(stderr, 'writableNeedDrain', { value: false }));
    // What workers print must neither come between the results nor be overwritten by the progress display. So it goes
    // to stderr. If the display is drawn there, it passes through `messages`, which prints whole lines above the
    // display.
    this.restoreOutput = redirectOutput(this.showsProgress && stderr.isTTY ? linesTo(this.messages) : stderr, stderr);
  }

  watch(pool: Watchable, total?: number, count$?: Observable<number>): void {
    if (!this.showsProgress) return;
    const { stdout, stderr } = this;
    // If the results go to the terminal too, the display uses stdout, because `writer` prints them through it.
    this.progress = showWhileCounting(pool, { screen: stdout.isTTY && stderr.isTTY ? stdout : stderr, total }, count$);
  }

  /** Prints a message of the command to stderr. */
  notify(message: string): void {
    this.messages.line(`rearguard run: ${withoutLogins(message)}`);
  }

  /** Explains the graceful shutdown when a signal starts it. */
  announceInterrupt({ status$ }: Watchable): Subscription {
    const interrupted$ = status$.pipe(
      // A signal sets the exit code before it closes the pool.
      filter(({ closing }) => closing && process.exitCode !== undefined),
      take(1),
    );
    return interrupted$.subscribe(() => {
      this.notify('interrupted: waiting for running tasks; interrupt again to stop immediately');
    });
  }

  /** Stops the progress display. Later output appears below it. */
  end(): void {
    this.restoreOutput();
    this.progress?.end();
    this.progress = undefined;
  }

  /** Returns a writer that prints above the progress display while there is one, if the stream is a terminal. */
  private writer(stream: NodeJS.WriteStream): WriteText {
    const write = checkedWriter(stream);
    return (text, written) => {
      if (!this.progress || !stream.isTTY) return write(text, written);
      // `log` adds a line break of its own.
      this.progress.log(String(text).replace(/\n$/, ''));
      // `log` takes no callback. Writes complete in order, so an empty write calls `written` once the text is out.
      write('', written);
    };
  }
}

interface FailedTask {
  readonly task: unknown;
  readonly error: Error;
  readonly attempts: number;
}

/** Reports failed tasks and invalid input lines on stderr, in the dead letter file and in the printed outcomes. */
export class Failures {
  count = 0;
  invalidLines = 0;
  private hasBegun = false;
  /** If the journal has earlier failures, how many letters each task has got. Without `--id`, equal tasks may fail. */
  private readonly listed: Map<string, number> | undefined;
  private readonly terminal: TerminalOutput;
  private readonly args: RunArguments;
  private readonly file: DeadLetterFile | undefined;
  /** Called for invalid input and unprintable results, which are not failures of the pool. */
  private readonly onInvalid: () => void;

  /**
   * Opens the file of `--dead`, if that was given.
   *
   * @param hasEarlier - whether the journal has failures of earlier runs
   * @param onInvalid - tells `--fail-fast` of a failure that the pool does not see, such as an invalid line
   * @throws UsageError: the file cannot be written.
   */
  constructor(terminal: TerminalOutput, args: RunArguments, hasEarlier: boolean, onInvalid: () => void) {
    const { dead } = args;
    this.terminal = terminal;
    this.args = args;
    this.onInvalid = onInvalid;
    if (dead === undefined) return;
    if (hasEarlier) this.listed = new Map();
    try {
      this.file = openDeadLetterFile(dead, args, (message) => terminal.notify(message));
    } catch (error) {
      throw new UsageError(`--dead: cannot write ${dead}: ${(error as Error).message}`);
    }
  }

  /** Called for all input and failures. A run that ends before the first leaves the dead letter file untouched. */
  begin(): void {
    if (!this.hasBegun) this.file?.clear();
    this.hasBegun = true;
  }

  /** Reports a failed task. Resolves once the report is written. */
  task({ task, error, attempts }: FailedTask): Promise<void> | undefined {
    // A journal may replay a failure before the first input.
    this.begin();
    const text = taskLine(task);
    if (this.listed) addTo(this.listed, text, 1);
    // A task may hold secrets, so only a terminal shows it. A log gets its place alone.
    const shown = this.terminal.stderr.isTTY ? `: ${truncate(text, MAX_TEXT_LENGTH)}` : '';
    return this.add(placeOf(error) + shown, error, deadLetterLine(text, error, attempts));
  }

  line({ at, input, error }: InvalidLine): void {
    this.invalidLines++;
    const kept = input.length > MAX_KEPT_LENGTH ? truncate(input, MAX_TEXT_LENGTH) : input;
    this.add(at, error, jsonLine({ at, input: kept, error: plainError(error) }));
  }

  /**
   * Records tasks that were read and not solved, because the run was interrupted. With a journal, the next run solves
   * them.
   */
  cancelledTasks(tasks: readonly unknown[], error: Error): void {
    if (this.file === undefined || this.args.journal) return;
    // These tasks were cancelled and have not failed, so their records have 0 as the number of attempts.
    for (const task of tasks) this.keep(deadLetterLine(taskLine(task), error, 0));
  }

  /** Called when the pool has ended. Adds the journal's failures that the dead letter file lacks. */
  async addEarlier(): Promise<void> {
    const { listed } = this;
    const { journal } = this.args;
    if (!listed || !journal || !this.hasBegun) return;
    const { readFailed } = await import('../../journal/read-journal.js');
    for await (const { task, history, attempts } of readFailed(journal.file)) {
      const text = taskLine(task);
      const count = listed.get(text) ?? 0;
      if (count > 0) listed.set(text, count - 1);
      else this.keep(deadLetterLine(text, (history.at(-1) as FailedAttempt).error, attempts));
    }
  }

  /** Closes the dead letter file, and says how many failures were not listed on stderr. */
  close(): void {
    this.file?.close();
    const unlisted = this.count - MAX_LISTED;
    if (unlisted <= 0) return;
    const { queue } = this.args;
    const hint = queue ? `; rearguard queue dead ${queue.name} prints them all` : '; use --dead FILE to save them all';
    // A file of `--dead` already has them all.
    this.terminal.notify(`${number(unlisted)} more failed${this.file ? '' : hint}`);
  }

  /**
   * Counts one failure, lists it on stderr if it is among the first `MAX_LISTED`, and writes it to the file of
   * `--dead`. With `--outcomes`, it is also printed among the results, and the returned promise is for that write.
   *
   * @param what - names the task or the input line on stderr
   * @param record - the JSON line for `--dead` and `--outcomes`
   */
  private add(what: string, error: Error, record: string): Promise<void> | undefined {
    this.count++;
    const { name, message } = plainError(error);
    if (this.count <= MAX_LISTED) this.terminal.notify(withLocation(`${what}: ${name}: ${message}`, error));
    this.keep(record);
    // `--fail-fast` learns of a `TaskError` from the pool, but has to be told of any other failure.
    if (!(error instanceof TaskError)) this.onInvalid();
    return this.args.outcomes ? this.terminal.results.line(record) : undefined;
  }

  private keep(record: string): void {
    this.file?.write(`${record}\n`);
  }
}

/** Escapes the control characters in data that goes to a terminal. Files and pipes get it unchanged. */
const printable = (data: string | Buffer, { isTTY }: NodeJS.WriteStream): string | Buffer =>
  isTTY ? escapeControls(String(data), Infinity) : data;

/** Writes to stdout. Resolves once the operating system has all of the data, and rejects if it cannot be written. */
export function printChecked(data: string | Buffer): Promise<void> {
  const { stdout } = process;
  return new Promise((resolve, reject) => {
    // A failed write also emits its error, which would end the process if nothing listened.
    stdout.on('error', reject);
    checkedWriter(stdout)(printable(data, stdout), (error) => {
      if (error) return reject(error);
      stdout.off('error', reject);
      resolve();
    });
  });
}

/** Writes lines to stdout as `printChecked` does, and reads the next ones only when a batch has been written. */
export async function printLines(lines: Iterable<OutputLine> | AsyncIterable<OutputLine>): Promise<void> {
  const batch = new LineBatch();
  for await (const line of lines) {
    batch.add(line);
    if (batch.length >= FLUSH_LENGTH) await printChecked(batch.take());
  }
  await printChecked(batch.take());
}

/** With `--lines`, a value can be raw bytes. */
export type OutputLine = string | Uint8Array;

/** Collects lines, so that many share one write. They consist of `bytes` followed by `text`. */
class LineBatch {
  length = 0;
  private bytes: Uint8Array[] = [];
  private text = '';

  /** Adds a line and its line break. */
  add(line: OutputLine): void {
    this.length += line.length + 1;
    if (typeof line === 'string') this.text += `${line}\n`;
    else {
      // A string would garble raw bytes. The text so far moves to `bytes` ahead of them, to keep the order.
      this.bytes.push(Buffer.from(this.text), line);
      this.text = '\n';
    }
  }

  take(): string | Buffer {
    const { bytes, text } = this;
    this.bytes = [];
    this.text = '';
    this.length = 0;
    return bytes.length > 0 ? Buffer.concat([...bytes, Buffer.from(text)]) : text;
  }
}

/** Writes text. Calls `written` once the operating system has it, or with the error. */
export type WriteText = (text: string | Buffer, written: (error?: Error | null) => void) => void;

/** Writes lines to a stream in batches, and exposes the stream's backpressure. */
export class TextOutput {
  /** Why a line could not be written. */
  failure: Error | undefined;
  private readonly stream: Writable;
  private readonly write: WriteText;
  private readonly batch = new LineBatch();
  /** All lines of the pending batch share this promise. `settle` resolves or rejects it. */
  private written: Promise<void> = Promise.resolve();
  private settle: (error?: Error | null) => void = noop;
  private drained: Promise<void> | undefined;

  /** @param write - used instead of the stream's own, because lines may have to appear above a progress display */
  constructor(stream: Writable, write: WriteText) {
    this.stream = stream;
    this.write = write;
  }

  /**
   * Adds a line to the pending batch. All lines of a batch share the returned promise, which resolves once the
   * operating system has them. It need not be awaited.
   */
  line(line: OutputLine): Promise<void> {
    // The first line starts a batch, which is written in a microtask, or as soon as it reaches `FLUSH_LENGTH`.
    if (this.batch.length === 0) {
      queueMicrotask(() => this.flush());
      this.written = new Promise((resolve, reject) => {
        // `flush` passes `settle` to the writer, which calls it when the batch is written or has failed.
        this.settle = (error) => {
          if (!error) return resolve();
          this.failure ??= error;
          reject(error);
        };
      });
      // A caller may ignore the promise, which must not cause an unhandled rejection.
      this.written.catch(noop);
    }
    this.batch.add(line);
    const { written } = this;
    if (this.batch.length >= FLUSH_LENGTH) this.flush();
    return written;
  }

  /** Returns a promise if the stream's buffer is full. It resolves when the stream drains or closes. */
  waitForDrain(): Promise<void> | undefined {
    if (!this.stream.writableNeedDrain || this.stream.destroyed) return undefined;
    // All callers share one promise, and thus one pair of listeners.
    this.drained ??= new Promise<void>((resolve) => {
      const done = (): void => {
        this.drained = undefined;
        this.stream.off('drain', done).off('close', done);
        resolve();
      };
      this.stream.on('drain', done).on('close', done);
    });
    return this.drained;
  }

  /** Writes the pending output. */
  private flush(): void {
    // Nothing is pending if `line` has flushed a full batch before the microtask of that batch ran.
    if (this.batch.length > 0) this.write(this.batch.take(), this.settle);
  }
}

/**
 * Returns a writer that detects partial writes, even if the stream is backed by a file. With `file`, the text goes
 * there, and the stream only receives errors.
 */
function checkedWriter(stream: Writable & { readonly fd?: number }, file?: IncrementalFile): WriteText {
  const { fd } = stream;
  // On a disk that is nearly full, a stream to a file writes a part of the text and reports no error. So such a file is
  // written directly. Pipes and terminals are left to the stream.
  const isFile = fd !== undefined && statOf(fd)?.isFile();
  if (!file && !isFile) return (text, written) => void stream.write(text, written);
  let failure: Error | undefined;
  return (text, written) => {
    // Writing after a failed write would leave a gap in the output.
    if (failure) return written(failure);
    try {
      if (file) file.write(text);
      else appendWhole(fd as number, text);
    } catch (error) {
      failure = error as Error;
    }
    written(failure);
    // The stream was bypassed, but it is where the run listens for errors of its output.
    if (failure) stream.emit('error', failure);
  };
}

/**
 * Replaces the streams that workers print to. Returns a function that flushes `target` and sends later output to
 * stderr.
 */
function redirectOutput(target: Writable, stderr: Writable): () => void {
  // Each worker pipes its stdout and stderr into `target`, so Node's warning about many listeners is turned off.
  let current = target.setMaxListeners(0);
  // If the reader of stderr has gone, Node unpipes and pauses the workers' streams. Resuming them discards their
  // output, which would otherwise pile up.
  target.on('unpipe', (source) => source.resume());
  for (const name of ['stdout', 'stderr']) Object.defineProperty(process, name, { get: () => current });
  return () => {
    current = stderr;
    // A target other than stderr comes from `linesTo`. Ending it prints a last line that has no line break.
    if (target !== stderr) target.end();
  };
}

/** After `2>&1 |`, returns the one stream to write to, because two would split each other's lines. */
function sharedPipe(): NodeJS.WriteStream | undefined {
  const pipe = statOf(1);
  // Descriptors 1 and 2 count as one pipe only if they have the same inode number. An inode of 0 identifies nothing.
  if (!pipe?.isFIFO() || !pipe.ino || pipe.ino !== statOf(2)?.ino) return undefined;
  // If a worker inherited the pipe, writes to it would block, and a pager could keep Ctrl-Z from being handled. Workers
  // do not inherit a stream whose `write` was replaced (see `base/process/output.ts`), so it is replaced with a bound
  // copy.
  return Object.assign(process.stdout, { write: process.stdout.write.bind(process.stdout) });
}

/** Returns a stream that writes complete lines to `output`. */
function linesTo(output: TextOutput): Writable {
  const input = new PassThrough();
  createInterface({ input })
    .on('line', (line) => output.line(line))
    // A worker that does not stop may still print after the stream has ended. The resulting error is ignored.
    .on('error', noop);
  return input;
}

function deadLetterLine(task: string, error: Error, attempts: number): string {
  const located = JSON.stringify({ ...plainError(error), at: errorLocation(error) });
  return `{"task":${task},"error":${located},"attempts":${attempts}}`;
}
