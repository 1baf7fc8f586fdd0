import type { RunScreen } from '../run/run-screen.js';
import type { Output } from './launchers.js';
import { type RawText, rawText } from './raw-text.js';

/** Whether a result is that of a command. */
export function isOutput(result: unknown): result is Output {
  const { stdout, stderr, ...rest } = Object(result) as Partial<Output>;
  return stdout instanceof Uint8Array && stderr instanceof Uint8Array && Object.keys(rest).length === 0;
}

/** The form in which `--outcomes` prints it. */
export const outputAsText = ({ stdout, stderr }: Output): Record<keyof Output, RawText> => ({
  stdout: rawText(stdout),
  stderr: rawText(stderr),
});

/**
 * Prints what a command has printed, in one piece. The promise resolves once the operating system has its `stdout`.
 *
 * @param to - where `stdout` goes
 */
export function printOutput(
  { stdout, stderr }: Output,
  { results, messages }: RunScreen,
  to: RunScreen['results'] = results,
): Promise<void> {
  // Both may lead to the same file.
  messages.flush();
  const written = to.piece(stdout);
  to.flush();
  messages.piece(stderr);
  messages.flush();
  return written;
}
