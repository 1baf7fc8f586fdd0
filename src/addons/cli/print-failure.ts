import { describeThrown } from '../../base/errors/describe-thrown.js';
import { OptionError, RearguardError } from '../../base/errors/error-classes.js';
import { UsageError } from './command-line.js';

/** Prints the error of a command, and returns the exit code: 2 for a usage error, otherwise 1. */
export function printFailure(command: string, error: unknown): number {
  const isUsage = error instanceof UsageError || error instanceof OptionError;
  const text = isUsage || error instanceof RearguardError ? error.message : describeThrown(error);
  process.stderr.write(`${command}: ${text}\n${isUsage ? `Try ${command} --help\n` : ''}`);
  return isUsage ? 2 : 1;
}
