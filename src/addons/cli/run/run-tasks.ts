import { firstValueFrom, lastValueFrom } from 'rxjs';
import { OptionError, PoolClosedError } from '../../../base/errors/error-classes.js';
import type { SolveOptions, WorkerPoolOptions } from '../../../base/types/pool-options.js';
import type { PoolStatus } from '../../../base/types/pool-status.js';
import { MAX_DELAY_MS } from '../../../platform/option-rules.js';
import { drainOnSignals, type PoolObservable, workerPool } from '../../../pool/extension.js';
import { fileJournal } from '../../journal/file-journal.js';
import { UsageError } from '../command-line.js';
import { adaptWorker } from './adapt-worker.js';
import { Failures } from './failures.js';
import { checkInputs, checkWorkerFile, countLines } from './input-files.js';
import { jsonLine, plainLine } from './json-line.js';
import { printingJournal } from './printing-journal.js';
import { type PreviousCounts, printResumeSummary, remainingTasks } from './resume-summary.js';
import type { RunArguments } from './run-arguments.js';
import { checkDistinct, hasContent, openResults, removeWalFiles } from './run-files.js';
import { titleOf } from './run-title.js';
import { taskIdentity } from './task-identity.js';
import { fieldOf, TaskReader } from './task-reader.js';
import { TerminalOutput } from './terminal-output.js';

/** The conventional exit code for SIGPIPE, used when the reader has closed stdout. */
const OUTPUT_CLOSED = 141;
/** Time allowed for cleanup after the run has ended early, in ms. */
const CLEANUP_TIMEOUT_MS = 1_000;
/** Maximum number of results being written concurrently. */
const MAX_PROCESSING = 1_024;

/** Solves the tasks. Sets the exit code, except where it throws. */
export async function runTasks(args: RunArguments): Promise<void> {
  const { files, outcomes, worker, options } = args;
  checkWorkerFile(worker);
  checkInputs(files);
  checkDistinct(args);
  const journaled = journalOptions(args);
  const file = openResults(args, (message) => terminal.messages.line(`rearguard run: ${message}`));
  const terminal: TerminalOutput = new TerminalOutput(args.progress, file);
  const failures = new Failures(terminal, args);
  const closed = new AbortController();
  terminal.stdout.on('error', (error) => closed.abort(error));
  // If stderr fails, there is nowhere to report it.
  terminal.stderr.on('error', () => undefined);
  const earlier = printResumeSummary(args, terminal);

  const textOf = (task: unknown, result: unknown): string | Uint8Array => {
    if (outcomes) return jsonLine({ task, result });
    return args.lines ? plainLine(result) : jsonLine(result);
  };
  const waitForDrain = (): Promise<void> | undefined =>
    terminal.results.waitForDrain() ?? terminal.messages.waitForDrain();
  // Journals and queues acknowledge a task once its result is processed, so processing must include the write.
  const awaitsPrint = (args.journal ?? args.queue) !== undefined;
  const queue = args.queue && (await import('./run-on-queue.js')).queueOfRun(args.queue, args, failures);
  const all: WorkerPoolOptions<unknown, unknown, void> = {
    worker: adaptWorker(args),
    ...options,
    ...fieldOptions(args),
    ...journaled,
    scheduler: () =>
      new TaskReader(files, args, {
        started: () => failures.begin(),
        broken: (line) => failures.line(line),
        waitForDrain,
      }),
    signal: closed.signal,
    onInterrupted(reason) {
      throw reason;
    },
    // As for a result, only a journal waits until a failure is printed.
    deadLetters: (letter) => (args.journal ? failures.task(letter) : void failures.task(letter)),
    processResult(result, task) {
      let text: string | Uint8Array;
      try {
        text = textOf(task, result);
      } catch (error) {
        return failures.unwritable(task, error as Error);
      }
      const written = terminal.results.line(text);
      // Awaiting each write would reduce the throughput of tiny tasks by a fifth.
      return awaitsPrint ? written : waitForDrain();
    },
    // Concurrent processing lets many results share one write.
    processConcurrency: awaitsPrint ? MAX_PROCESSING : 1,
  };
  const pool$ = workerPool(queue?.consume(all) ?? all);
  drainOnSignals(pool$, { timeout: MAX_DELAY_MS, signals: ['SIGTERM', 'SIGINT', 'SIGHUP'] });
  await attachReports(pool$, args, earlier);
  // With --output, the results of earlier runs are replayed instead of skipped.
  const skipped = args.output === undefined ? earlier : undefined;
  terminal.watch(pool$, terminal.showsProgress && !queue ? remainingTasks(countLines(files), skipped) : undefined);
  const hint = terminal.announceInterrupt(pool$);
  try {
    await lastValueFrom(pool$, { defaultValue: undefined }).finally(() => hint.unsubscribe());
    file?.finish?.();
    failures.finish();
    removeWalFiles(args);
    if (failures.count > 0 || hasOldFailures(terminal, earlier)) process.exitCode ??= 1;
  } catch (error) {
    onEarlyEnd(error, await firstValueFrom(pool$.status$), terminal, failures);
  } finally {
    await queue?.close();
    terminal.end();
    failures.close();
    file?.close();
  }
}

/** @throws UsageError: a file cannot be written */
async function attachReports(
  pool: PoolObservable<unknown>,
  args: RunArguments,
  earlier?: PreviousCounts,
): Promise<void> {
  const { report, trace } = args;
  const metadata = { ...titleOf(args), earlier };
  let option = 'report';
  try {
    if (report !== undefined) (await import('../../monitor/report/report.js')).report(pool, report, metadata);
    option = 'trace';
    if (trace !== undefined) (await import('../../monitor/report/trace.js')).trace(pool, trace);
  } catch (error) {
    throw new UsageError(`--${option}: ${(error as Error).message}`);
  }
}

const fieldOptions = ({ key, priority }: RunArguments): Pick<SolveOptions<unknown, unknown>, 'key' | 'priority'> => ({
  ...(key !== undefined && { key: (task) => keyOf(fieldOf(task, key)) }),
  ...(priority !== undefined && { priority: (task) => Number(fieldOf(task, priority)) }),
});

function journalOptions(args: RunArguments): Pick<SolveOptions<unknown, unknown>, 'journal'> {
  const { journal, id, output } = args;
  if (!journal) return {};
  const { file, resume, ...options } = journal;
  if (!resume && hasContent(file)) {
    throw new UsageError(`${file} has the outcomes of an earlier run: add --resume to continue it, or remove it`);
  }
  // The output file is verified against all results in the journal.
  if (output !== undefined) Object.assign(options, { replay: 'results' });
  return { journal: printingJournal(fileJournal(file, { ...options, id: taskIdentity(id) }), args) };
}

/** Whether earlier runs left failed tasks that this run has not retried. */
function hasOldFailures(terminal: TerminalOutput, earlier: PreviousCounts | undefined): boolean {
  const failed = earlier?.failed ?? 0;
  if (failed === 0) return false;
  const tasks = `${failed.toLocaleString('en-US')} ${failed === 1 ? 'task' : 'tasks'}`;
  terminal.messages.line(`rearguard run: ${tasks} failed in earlier runs: use --retry-failed to retry them`);
  return true;
}

/** Objects and arrays are compared by content when they are used as keys. */
const keyOf = (value: unknown): unknown =>
  typeof value === 'object' || typeof value === 'bigint' ? jsonLine(value) : value;

/** Handles a run that was ended by a signal or by a closed stdout. Rethrows all other errors. */
function onEarlyEnd(error: unknown, status: PoolStatus, terminal: TerminalOutput, failures: Failures): void {
  const isUnread = error === terminal.results.failure && (error as NodeJS.ErrnoException).code === 'EPIPE';
  if (isUnread) process.exitCode ??= OUTPUT_CLOSED;
  else if (error instanceof PoolClosedError || (error as Error).name === 'AbortError') {
    if (error instanceof PoolClosedError) failures.cancelledTasks(error.cancelledTasks, error.cause as Error);
    // An incomplete run never exits with 0.
    process.exitCode ??= 1;
    const [done, failed, cancelled] = [status.done, status.failed, status.cancelled].map((n) =>
      n.toLocaleString('en-US'),
    );
    terminal.messages.line(`rearguard run: ${done} done, ${failed} failed, ${cancelled} read but not done`);
  } else if (error instanceof OptionError && error.option === 'serializer') {
    throw new UsageError(
      'the worker uses a serializer, which this command does not support: remove it from the worker file, or ' +
        'call workerPool({ serializer }) in a program',
    );
  } else throw error;
  // Unread output or an unresponsive worker must not keep the process alive.
  if (!(error instanceof PoolClosedError)) setTimeout(() => process.exit(), CLEANUP_TIMEOUT_MS).unref();
}
