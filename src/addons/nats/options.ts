// The options that the queue and the remote pool share.

import type { ConnectionOptions, NatsConnection } from '@nats-io/transport-node';
import { describeType, OptionError } from '../../errors.js';
import { invalidOption, isRecord, optional, type Rule, type Rules, satisfying } from '../../options/rules.js';
import { MAX_DELAY_MS } from '../../timers.js';

/** The options that identify a queue on a NATS server. */
export interface NatsOptions {
  /**
   * The NATS server:
   * - an address, or the comma-separated addresses of a cluster. The first may include a login:
   *   `nats://user:password@…`;
   * - options for `connect` of `@nats-io/transport-node`;
   * - an open connection, which stays open. Set its `maxReconnectAttempts` to -1, or the client gives up after ten
   *   attempts.
   */
  readonly connection: string | ConnectionOptions | NatsConnection;
  /** Name of the queue: up to 64 letters, digits and `-`. */
  readonly name: string;
  /**
   * Number of servers in the cluster that keep a copy: 1, 3 or 5. It applies when the streams are created. Default 1.
   */
  readonly replicas?: number | undefined;
}

export const natsRules = (): Rules<NatsOptions & { readonly replicas: number }> => ({
  connection: connectionRule,
  name: nameRule,
  replicas: optional(
    satisfying<number>('1, 3 or 5', (count) => [1, 3, 5].includes(count)),
    1,
  ),
});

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
  // The value is not shown, because it may hold a password.
  throw value === undefined
    ? new OptionError(option, value, `${option} is missing: give ${what}`)
    : new OptionError(option, value, `${option} must be ${what}: got ${describeType(value)}`);
};

const nameRule: Rule<string> = (value, option) => {
  if (typeof value === 'string' && /^[A-Za-z0-9-]{1,64}$/.test(value)) return value;
  if (value === undefined) throw new OptionError(option, value, `${option} is missing: give the queue a name`);
  throw invalidOption(option, value, 'a name of letters, digits and "-", up to 64');
};
