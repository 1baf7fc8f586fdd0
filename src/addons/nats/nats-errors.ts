import { RearguardError } from '../../base/errors/error-classes.js';

/**
 * No NATS server could be reached or used: the address is wrong, the credentials were refused, JetStream is off, a permission is missing, or a stream no longer works. `cause` is the error of the NATS client.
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

/**
 * Another controller has taken over the run, because this one was silent for longer than `leaseTimeout`. The run continues there, and nothing is lost.
 *
 * ```marbles
 * Controller 1 is cut off, and 2 takes over
 *
 * host          a===b===c===d===----
 * controller 1  ----A------#
 * controller 2  --------B---C---(D|)
 * ```
 *
 * @example
 * {@includeCode ../../../docs/snippets/guides/replaced-error.ts}
 * {@includeCode ../../../docs/snippets/guides/replaced-error.out}
 */
export class ReplacedError extends RearguardError {
  override readonly name = 'ReplacedError';
}

/**
 * This controller waited for another one that led the run, and there the run failed or was left. `cause` has the name and the message of that error.
 *
 * @example
 * {@includeCode ../../../docs/snippets/guides/run-ended-error.ts}
 * {@includeCode ../../../docs/snippets/guides/run-ended-error.out}
 */
export class RunEndedError extends RearguardError {
  override readonly name = 'RunEndedError';
}

/**
 * A stream of the run was deleted or purged by hand. The message names it. The hosts of the run end with this error, too.
 *
 * @example
 * {@includeCode ../../../docs/snippets/guides/run-deleted-error.ts}
 * {@includeCode ../../../docs/snippets/guides/run-deleted-error.out}
 */
export class RunDeletedError extends RearguardError {
  override readonly name = 'RunDeletedError';
}

/**
 * For `storageTimeout`, the server had no room for the streams of a run, or could store nothing.
 *
 * @example
 * {@includeCode ../../../docs/snippets/guides/storage-full-error.ts}
 * {@includeCode ../../../docs/snippets/guides/storage-full-error.out}
 */
export class StorageFullError extends RearguardError {
  override readonly name = 'StorageFullError';
}
