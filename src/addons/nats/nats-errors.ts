import { RearguardError } from '../../base/errors/error-classes.js';

/** No NATS server could be reached or used: the address is wrong, the credentials were refused, JetStream is off, a permission is missing, or a stream no longer works. `cause` is the error of the NATS client. */
export class ConnectionError extends RearguardError {
  override readonly name: string = 'ConnectionError';
}

/** The NATS server is too old: its version is known to lose tasks after a crash. */
export class ServerVersionError extends ConnectionError {
  override readonly name = 'ServerVersionError';
  /** Version that the server reports. */
  readonly version: string;
  constructor(version: string, message: string) {
    super(message);
    this.version = version;
  }
}

/** Another controller has taken over the run, because this one was silent for longer than `leaseTimeout`. The run continues there, and nothing is lost. */
export class ReplacedError extends RearguardError {
  override readonly name = 'ReplacedError';
}

/** This controller waited for another one that led the run, and there the run failed or was left. `cause` has the name and the message of that error. */
export class RunEndedError extends RearguardError {
  override readonly name = 'RunEndedError';
}

/** A stream of the run was deleted or purged by hand. The message names it. The hosts of the run end with this error, too. */
export class RunDeletedError extends RearguardError {
  override readonly name = 'RunDeletedError';
}

/** For `storageTimeout`, the server had no room for the streams of a run, or could store nothing. */
export class StorageFullError extends RearguardError {
  override readonly name = 'StorageFullError';
}
