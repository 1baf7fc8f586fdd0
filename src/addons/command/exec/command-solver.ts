import { Buffer } from 'node:buffer';
import { defaultSize } from '#platform';
import type { WorkerPoolOptions } from '../../../base/contract/pool-options.js';
import type { TaskContext } from '../../../base/contract/solver.js';
import { originalError } from '../../../base/errors/original-error.js';
import { LONGEST_MS } from '../../../platform/option-rules.js';
import { inlineLinks, RetryAfterError } from '../../../pool/extension.js';
import { jsonLine } from '../run/json-line.js';
import type { RunArguments } from '../run/run-arguments.js';
import type { RunScreen } from '../run/run-screen.js';
import { CommandError } from './command-error.js';
import type { Program } from './exec-arguments.js';
import { findProgram } from './find-program.js';
import { Launchers, type Output } from './launchers.js';
import { outputAsText, printOutput } from './print-output.js';
import type { RawText } from './raw-text.js';
import { hasPlaceholder, templateOf } from './template.js';

/** More launchers would start commands faster than one run can take their results. */
const MOST_LAUNCHERS = 8;
/** Results that may wait beside the commands that run. */
const WAITING_RESULTS = 1_024;
/** The system has no room for another command. It may have when one has ended. */
const IS_FULL = /^(EAGAIN|EMFILE|ENFILE|ENOMEM)$/;
const FULL_MS = 100;
const LINE_FEED = 0x0a;
const LEFT = 'rearguard run: ended the processes that this command has left running\n';

/** The solver of `rearguard run -- PROGRAM ARG…`. It runs on this thread, because it only waits. */
export class CommandSolver {
  /** Called when `--halt` ends the run. It must cancel the tasks that wait. */
  onHalt: () => void = () => undefined;
  /** They take the place of those of the command line. */
  readonly options: Omit<WorkerPoolOptions<unknown, unknown, void>, 'scheduler'>;
  private readonly program: Program;
  private readonly given: RunArguments;
  private readonly argvOf: (line: RawText) => string[];
  private readonly launchers: Launchers;
  private readonly timeout: number | undefined;
  private readonly attempts: number;
  /** What the last attempts of failed tasks have printed, by task id, until the failure is told. */
  private readonly failed = new Map<number, Output>();
  private failures = 0;
  private hasResult = false;
  private isStopping = false;

  /** @throws ProgramError */
  constructor(program: Program, given: RunArguments) {
    const { size, timeout, retry } = given.options;
    const [name = ''] = program.words;
    if (!program.isScript && !hasPlaceholder(name)) findProgram(name);
    const jobs = typeof size === 'number' ? size : defaultSize();
    this.program = program;
    this.given = given;
    this.argvOf = templateOf(program.words, program.isScript);
    this.launchers = new Launchers(Math.min(defaultSize(), MOST_LAUNCHERS));
    this.timeout = timeout as number | undefined;
    this.attempts = typeof retry === 'object' ? retry.attempts : 1;
    const solve = (line: unknown, context: TaskContext) => this.solve(line as RawText, context);
    this.options = {
      worker: Object.assign({ solve, hooks: {} }, { links: inlineLinks }),
      size: 1,
      concurrency: jobs,
      batch: 1,
      resultCapacity: jobs + WAITING_RESULTS,
      // The pool would begin the next attempt while the command still runs, and would not have its last lines.
      timeout: undefined,
    };
  }

  /** Prints a result. The promise resolves once the operating system has it. */
  print(result: unknown, task: unknown, screen: RunScreen): Promise<void> {
    const output = result as Output;
    // For `--output`, the results of earlier runs come again, and their messages have been seen.
    if (!this.given.outcomes && this.given.output !== undefined && !this.hasResult)
      return screen.results.piece(output.stdout);
    if (!this.given.outcomes) return printOutput(output, screen);
    return screen.results.line(jsonLine({ task, result: outputAsText(output) }));
  }

  /** Prints the output of a failed command as well, because that of `diff` or a linter is what counts. */
  printFailed(error: Error, screen: RunScreen): void {
    const { taskId } = Object(originalError(error)) as CommandError;
    const output = this.failed.get(taskId);
    this.failed.delete(taskId);
    // It has failed in an earlier run, or has not started.
    if (!output) return;
    const isOnlyForResults = this.given.outcomes || this.given.output !== undefined;
    printOutput(output, screen, isOnlyForResults ? screen.messages : screen.results);
    // The message of the failure begins a line.
    if ((output.stderr.at(-1) ?? LINE_FEED) !== LINE_FEED) screen.messages.line('');
  }

  /** Resolves when no command is left. */
  close(): Promise<void> {
    this.isStopping = true;
    return this.launchers.close();
  }

  private async solve(line: RawText, context: TaskContext): Promise<Output> {
    try {
      const output = await this.attempt(line, context);
      this.hasResult = true;
      return output;
    } catch (error) {
      const isFinal = !(error instanceof RetryAfterError) && context.attempt >= this.attempts;
      if (isFinal && ++this.failures === this.program.halt?.failures) {
        this.onHalt();
        if (this.program.halt.isNow) this.stop();
      }
      throw error;
    }
  }

  private async attempt(line: RawText, { signal, attempt, taskId }: TaskContext): Promise<Output> {
    // A task that is to run later is cancelled by the end of the run, and so stays open.
    if (this.isStopping) throw new RetryAfterError(0);
    const argv = this.argvOf(line);
    if (argv.some((word) => word.includes('\0')))
      throw new Error('the line has a NUL byte: if these end the lines, add -0');
    // Only the end of the run aborts a task.
    signal.addEventListener('abort', () => this.stop());
    const ended = await this.launchers.run(argv, this.timeout && Math.min(this.timeout, LONGEST_MS));
    const { stop, errno = '', stdout } = ended;
    if (stop === 'told') throw new RetryAfterError(0);
    if (IS_FULL.test(errno) && this.launchers.running > 0) throw new RetryAfterError(FULL_MS);
    const output = {
      stdout,
      stderr: stop === 'left' ? Buffer.concat([ended.stderr, Buffer.from(LEFT)]) : ended.stderr,
    };
    if (ended.exitCode === 0 && (stop === undefined || stop === 'left')) return output;
    if (attempt >= this.attempts && stop !== 'output') this.failed.set(taskId, output);
    throw new CommandError(ended, this.timeout, taskId);
  }

  private stop(): void {
    if (!this.isStopping) this.launchers.stop();
    this.isStopping = true;
  }
}
