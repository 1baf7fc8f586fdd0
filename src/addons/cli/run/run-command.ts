import { RearguardError, SpawnError } from '../../../base/errors/error-classes.js';
import { UsageError } from '../command-line.js';
import { withOwnStdio } from './redirect-stdio.js';
import { RUN_HELP, readRunArguments } from './run-arguments.js';

/** `rearguard run`: solves tasks, and sets the exit code of the process. */
export async function runCommand(args: readonly string[]): Promise<void> {
  try {
    const given = readRunArguments(args);
    if (!given) return void process.stdout.write(`${RUN_HELP}\n`);
    const own = await withOwnStdio(given, args);
    // Loaded only now, so that help and mistyped options are answered at once.
    if (own?.serve) await (await import('./serve-callers.js')).serveCallers(own.serve, own);
    else if (own) await (await import('./run-tasks.js')).runTasks(own);
  } catch (thrown) {
    // What the reader of the tasks throws arrives as the cause of a SourceError.
    const error = thrown instanceof RearguardError && thrown.cause instanceof UsageError ? thrown.cause : thrown;
    // It would load the whole pool, also in a process that only waits for the run.
    const { printFailure } = await import('../print-failure.js');
    const code = printFailure('rearguard run', error);
    process.exitCode = error instanceof SpawnError ? 2 : code;
  }
}
