// Turns the error of a command into a message and an exit code, and adapts the library's messages to the command.

import { OptionError, RearguardError } from '../../errors.js';
import { describeThrown, escapeControls } from '../../utils/describe.js';
import { UsageError } from './flags.js';
import { withoutLogins } from './mask-logins.js';

/** Prints the error of a command, and returns the exit code: 2 for a usage error, otherwise 1. */
export function printFailure(command: string, error: unknown): number {
  const isUsage = error instanceof UsageError || error instanceof OptionError;
  // Rearguard's own messages are written for the user. Anything else may not even be an `Error`.
  const text = isUsage || error instanceof RearguardError ? error.message : describeThrown(error);
  const masked = withoutUrlLogins(forCommand(text));
  process.stderr.write(
    `${command}: ${escapeControls(withFlagNames(masked))}\n${isUsage ? `Try ${command} --help\n` : ''}`,
  );
  return isUsage ? 2 : 1;
}

/** Adapts the text of an error or a warning: leaves out logins and keys, and names the TLS flags instead of options. */
export const forCommand = (text: string): string =>
  withoutLogins(text)
    // A key or credentials may have been given in place of the name of their file, which messages quote.
    .replace(/-----BEGIN.*/s, '…')
    .replace(/\btls\.(ca|cert|key)File\b/g, '--tls-$1')
    .replace('tls.handshakeFirst', '--tls-first')
    .replace('and the tls option', 'and the --tls-* flags');

/** The errors of a pool name its options, which the command sets with flags. */
const withFlagNames = (text: string): string => text.replace(/(?<=\(|raise )(start|stop)Timeout\b/g, '--$1-timeout');

/**
 * Removes the login from the URL of a NATS server, even if that is no argument. The placeholder with which an error
 * describes the form of an address stays.
 */
const withoutUrlLogins = (text: string): string =>
  text.replace(/\b(?!nats:\/\/\[USER:PASSWORD@ )((?:nats|tls):[/\\]+)\S*@/gi, '$1');
