import { RearguardError } from '../../base/errors/error-classes.js';

/**
 * No NATS server could be reached or used: the address is wrong, the credentials were rejected, JetStream is disabled,
 * a permission is missing, or a stream no longer works. `cause` is the error of the NATS client.
 *
 * @example
 * {@includeCode ../../../docs/snippets/guides/connection-error.ts}
 */
export class ConnectionError extends RearguardError {
  override readonly name: string = 'ConnectionError';
}

/**
 * The NATS server is too old: its version is known to lose tasks after a crash.
 *
 * @example
 * {@includeCode ../../../docs/snippets/guides/connection-error.ts}
 */
export class ServerVersionError extends ConnectionError {
  override readonly name = 'ServerVersionError';
  /** Version that the server reports. */
  readonly version: string;
  constructor(version: string, message: string) {
    super(message);
    this.version = version;
  }
}
