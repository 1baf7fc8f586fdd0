import { Buffer } from 'node:buffer';
import { NOT_EXECUTABLE, NOT_FOUND } from './find-program.js';
import type { Ended } from './launchers.js';

const LAST_LINES = 10;
const LAST_BYTES = 2_000;

const START_ERRORS: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such program, or no interpreter for it',
  EACCES: 'it is not executable',
  E2BIG: 'the line is too long for an argument',
};

/** A command has failed. The first line of the message says how, and the others are the last that it printed. */
export class CommandError extends Error {
  override readonly name = 'CommandError';
  readonly exitCode: number | undefined;
  readonly signal: string | undefined;
  /** Finds the whole output, which is too large for a journal to keep with each attempt. */
  readonly taskId: number;

  constructor(ended: Ended, timeout: number | undefined, taskId: number) {
    const printed = ended.stderr.length > 0 ? ended.stderr : ended.stdout;
    const lines = Buffer.from(printed.subarray(-LAST_BYTES)).toString().trimEnd().split('\n').slice(-LAST_LINES);
    super([reasonOf(ended, timeout), ...lines].join('\n').trimEnd());
    const { errno, stop } = ended;
    const isOwnEnd = stop === undefined || stop === 'left';
    this.exitCode = errno ? (errno === 'ENOENT' ? NOT_FOUND : NOT_EXECUTABLE) : isOwnEnd ? ended.exitCode : undefined;
    this.signal = isOwnEnd ? ended.signal : undefined;
    this.taskId = taskId;
    // Where this code is says nothing about the command.
    this.stack = `${this.name}: ${this.message}`;
  }
}

function reasonOf({ errno, lost, stop, signal, exitCode }: Ended, timeout: number | undefined): string {
  if (errno) return `cannot be started: ${START_ERRORS[errno] ?? errno}`;
  if (lost) return `the process that starts the commands ${lost}`;
  if (stop === 'timeout') return `ran longer than its timeout of ${timeout} ms`;
  if (stop === 'output') return 'printed more than 1 GiB: let it write to a file';
  return signal ? `was killed by ${signal}` : `exit code ${exitCode}`;
}
