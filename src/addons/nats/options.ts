// The options that the queue and the remote pool share.

import type { ConnectionOptions, NatsConnection } from '@nats-io/transport-node';
import { OptionError } from '../../errors.js';
import { checkAll, invalidOption, isRecord, optional, type Rule, type Rules, satisfying } from '../../options/rules.js';
import { describeValue } from '../../utils/describe.js';
import { isDuration, MAX_DELAY_MS } from '../../utils/timers.js';
import { clientOptions, isConnection } from './address.js';

/** The options that identify a queue on a NATS server. */
export interface NatsOptions {
  /**
   * The NATS server, in one of these forms:
   * - An address, as a string or a `URL`. For a cluster, separate the addresses with commas. The first may include a
   *   login, as in `nats://user:password@…` or `nats://token@…`. Errors never show the login.
   * - The options for `connect` of `@nats-io/transport-node`.
   * - An open connection, which Rearguard leaves open. Set its `maxReconnectAttempts` to -1, or it stops reconnecting
   *   after ten attempts.
   */
  readonly connection: string | URL | ConnectionOptions | NatsConnection;
  /** Name of the queue: up to 64 letters, digits and `-`. */
  readonly name: string;
  /**
   * How many servers of a cluster keep a copy of the tasks: 1, 3 or 5. It has an effect only when the queue or the
   * remote pipeline is first created on the server. Default 1.
   */
  readonly replicas?: number | undefined;
}

/** Like `checkAll`, but its errors contain no password, wherever that was put. */
export function checkNatsOptions<O>(options: unknown, rules: Rules<O>): O {
  try {
    return checkAll(options, rules);
  } catch (error) {
    throw withoutSecrets(error as OptionError);
  }
}

/** Replaces a value that could hold a password with its type. */
export function withoutSecrets(error: OptionError): OptionError {
  const { option, given, message } = error;
  const got = `: got ${describeValue(given)}`;
  const isShown = message.endsWith(got);
  // A string with "@" may be an address with a login, and any object may contain one. A string that the message does
  // not show, such as the value of an unknown option, may be the password itself. Other primitives are harmless.
  const isHarmless = typeof given === 'string' ? isShown && !given.includes('@') : Object(given) !== given;
  if (isHarmless) return error;
  const objectType = Array.isArray(given) ? 'an array' : 'an object';
  const type = typeof given === 'string' ? 'a string with "@"' : objectType;
  // The value is removed from the error's `given`, and from the message if it is there.
  return new OptionError(option, undefined, isShown ? `${message.slice(0, -got.length)}: got ${type}` : message);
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
  (value) => isDuration(value) && value >= MIN_ACK_WAIT_MS,
);

const connectionRule: Rule<NatsOptions['connection']> = (value, option) => {
  if (isConnection(value)) return value;
  const what = 'an address such as "nats://127.0.0.1:4222", connection options, or a NatsConnection';
  if (value === undefined) throw new OptionError(option, value, `${option} is missing: give ${what}`);
  // A `connect()` without `await` would otherwise pass for an object of options.
  if (value instanceof Promise) throw new OptionError(option, value, `${option} must be ${what}: got a promise`);
  if ((typeof value === 'string' && value !== '') || isRecord(value)) return clientOptions(value);
  throw invalidOption(option, value, what);
};

const nameRule: Rule<string> = (value, option) => {
  if (typeof value === 'string' && /^[A-Za-z0-9-]{1,64}$/.test(value)) return value;
  if (value === undefined) throw new OptionError(option, value, `${option} is missing: give the queue a name`);
  throw invalidOption(option, value, 'a name of letters, digits and "-", up to 64');
};
