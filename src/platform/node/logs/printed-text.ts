import type { LogLine } from '../../../base/types/log-line.js';

/** Text that a worker printed, and who did it. It may hold any number of lines, or a part of one. */
export interface PrintedText extends Omit<LogLine, 'workerId'> {
  /** The attempt of the task. Undefined outside of tasks. */
  readonly attempt: number | undefined;
}

/** A message with printed text. It travels in the channel of the frames, so it arrives before the outcome of its task. */
export interface PrintedMessage {
  readonly printed: PrintedText;
}

/** The text in a message of a worker; undefined for any other message. */
export const printedIn = (message: unknown): PrintedText | undefined =>
  typeof message === 'object' && message !== null ? (message as Partial<PrintedMessage>).printed : undefined;
