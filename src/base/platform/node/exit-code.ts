// The exit code of the process, which tells of a signal, and of a loss that no error has reported.

import { warn } from './warnings.js';

let received: string | undefined;

/** Remembers a signal that tells the process to end. Others, such as `SIGHUP`, may only ask for a restart. */
export function noteSignal(signal: string): void {
  if (signal === 'SIGINT' || signal === 'SIGTERM') received = signal;
}

/** See `Signals.received`. */
export function receivedSignal(): string | undefined {
  if (!process.exitCode) received = undefined;
  return received;
}

/** See `Signals.markFailed`. */
export function markFailed(): void {
  if (process.exitCode) return;
  // If there was a signal, the program has taken it back, and this exit code must not revive it.
  received = undefined;
  process.exitCode = 1;
}

/** Warns of a loss that the program gets no error for, and sets the exit code to 1, unless it has another. */
export function warnAndFail(code: string, message: string): void {
  warn(code, process.exitCode ? message : `Rearguard has set the exit code to 1. ${message}`);
  markFailed();
}
