import type { ConnectionOptions, NatsConnection } from '@nats-io/transport-node';
import { OptionError, RearguardError } from '../../errors.js';
import {
  invalidOption,
  isRecord,
  MAX_DELAY_MS,
  optional,
  type Rule,
  type Rules,
  satisfying,
} from '../../options/rules.js';

/** The options that identify a queue on a NATS server. */
export interface NatsOptions {
  /**
   * The NATS server:
   * - an address, or the comma-separated addresses of a cluster. The first may include a login: `nats://user:password@…`;
   * - options for `connect` of `@nats-io/transport-node`;
   * - an open connection, which stays open. Set its `maxReconnectAttempts` to -1, or the client gives up after ten attempts.
   */
  readonly connection: string | ConnectionOptions | NatsConnection;
  /** Name of the queue: up to 64 letters, digits and `-`. */
  readonly name: string;
  /** Number of servers in the cluster that keep a copy: 1, 3 or 5. It applies when the streams are created. Default 1. */
  readonly replicas?: number | undefined;
}

/** Consumers send several heartbeats per `ackWait`, so a shorter one would not be reliable. */
const MIN_ACK_WAIT_MS = 500;

export const ackWaitRule: Rule<number> = satisfying(
  `a number of milliseconds from ${MIN_ACK_WAIT_MS}, up to ${MAX_DELAY_MS}`,
  (value) => typeof value === 'number' && value >= MIN_ACK_WAIT_MS && value <= MAX_DELAY_MS,
);

const connectionRule: Rule<NatsOptions['connection']> = (value, option) => {
  if (typeof value === 'string' && value !== '') return value;
  if (isRecord(value)) return value;
  const what = 'an address such as "nats://127.0.0.1:4222", connection options, or a NatsConnection';
  throw value === undefined
    ? new OptionError(option, value, `${option} is missing: give ${what}`)
    : invalidOption(option, value, what);
};

const nameRule: Rule<string> = (value, option) => {
  if (typeof value === 'string' && /^[A-Za-z0-9-]{1,64}$/.test(value)) return value;
  if (value === undefined) throw new OptionError(option, value, `${option} is missing: give the queue a name`);
  throw invalidOption(option, value, 'a name of letters, digits and "-", up to 64');
};

export const natsRules = (): Rules<NatsOptions & { readonly replicas: number }> => ({
  connection: connectionRule,
  name: nameRule,
  replicas: optional(
    satisfying<number>('1, 3 or 5', (count) => [1, 3, 5].includes(count)),
    1,
  ),
});

/**
 * No NATS server could be reached or used: the address is wrong, the credentials were rejected, JetStream is disabled,
 * a permission is missing, or a stream no longer works. `cause` is the error of the NATS client.
 *
 * @example
 * {@includeCode ../../../docs/assets/snippets/guides/connection-error.ts}
 */
export class ConnectionError extends RearguardError {
  override readonly name: string = 'ConnectionError';
}

/**
 * The NATS server is too old: its version is known to lose tasks after a crash.
 *
 * @example
 * {@includeCode ../../../docs/assets/snippets/guides/connection-error.ts}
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

/** Minimum version of the server. Earlier ones lose acknowledged tasks after a crash. */
export const MIN_VERSION = '2.10.27';
const NEWEST_TESTED = '2.15';

/**
 * Checks that the server is recent enough.
 *
 * @throws ServerVersionError: its version is older than 2.10.27, or cannot be compared.
 */
export function checkServerVersion(version: string, server: string): void {
  if (!isOlder(version, MIN_VERSION)) return;
  throw new ServerVersionError(
    version,
    `nats-server ${version} at ${server} is too old: it can lose tasks when it crashes; use ${MIN_VERSION} or later (tested: ${MIN_VERSION} to ${NEWEST_TESTED})`,
  );
}

function isOlder(version: string, than: string): boolean {
  const parts = (text: string): number[] => text.replace(/^v/, '').split(/[.+-]/).slice(0, 3).map(Number);
  const [have, need] = [parts(version), parts(than)];
  for (const [i, min] of need.entries()) {
    const part = have[i];
    if (part === undefined || Number.isNaN(part) || part < min) return true;
    if (part > min) return false;
  }
  return false;
}
