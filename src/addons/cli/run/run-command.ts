// `rearguard run`: reads the arguments, and then either solves tasks or serves remote callers.

import { RearguardError, SpawnError } from '../../../errors.js';
import { UsageError } from '../flags.js';
import { printFailure } from '../print-error.js';
import { RUN_HELP, readRunArguments } from './run-arguments.js';

/** Node strips types, unless a flag turns that off. It does not compile syntax such as `enum`. */
const NEEDS_COMPILER: readonly unknown[] = ['ERR_UNKNOWN_FILE_EXTENSION', 'ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX'];
const USE_TSX =
  'For a TypeScript worker, install tsx, and replace rearguard with: ' +
  'node --import tsx node_modules/rearguard/dist/node/cli/rearguard.js\n';

/** `rearguard run`: solves tasks, and sets the exit code of the process. */
export async function runCommand(args: readonly string[]): Promise<void> {
  try {
    const runArgs = readRunArguments(args);
    // `--help` was given.
    if (!runArgs) return await (await import('../output/terminal.js')).printChecked(`${RUN_HELP}\n`);
    // These are imported lazily, so that help and usage errors appear without delay.
    if (runArgs.serve) await (await import('../nats/run-on-nats.js')).serveCallers(runArgs.serve, runArgs);
    else await (await import('./run-tasks.js')).runTasks(runArgs);
  } catch (thrown) {
    // An error of the task reader arrives as the cause of a SourceError.
    const error = thrown instanceof RearguardError && thrown.cause instanceof UsageError ? thrown.cause : thrown;
    const code = printFailure('rearguard run', error);
    if (error instanceof SpawnError && NEEDS_COMPILER.includes(Object(error.cause).code)) process.stderr.write(USE_TSX);
    // A worker that cannot start gets the exit code of a usage error.
    process.exitCode = error instanceof SpawnError ? 2 : code;
  }
}
