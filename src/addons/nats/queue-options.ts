import { classNameOf, describeValue } from '../../base/errors/describe-value.js';
import { OptionError } from '../../base/errors/error-classes.js';
import { keptBytes, refusePromise } from '../../base/serialization/serializer.js';
import {
  callable,
  checkAll,
  flag,
  isRecord,
  LONGEST_MS,
  need,
  or,
  type Rule,
  type Rules,
  refusal,
  whole,
} from '../../platform/option-rules.js';
import type { ConsumeOptions, NatsQueueOptions, QueueCodec } from './queue-types.js';

/** `NatsQueueOptions` after validation. `ackWait` has no default here, because an existing consumer has its own. */
export interface CheckedQueue extends Pick<NatsQueueOptions, 'connection' | 'name' | 'ackWait'> {
  readonly replicas: number;
  readonly maxDeliveries: number;
  readonly codec: QueueCodec<unknown>;
  readonly stream: string;
  readonly subject: string;
  readonly consumer: string;
}

/** A replacer that refuses what would come back as something else. A field that is `undefined` reads the same. */
function unchanged(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const given = this[key];
  const isKept =
    typeof given === 'object'
      ? given === value && (given === null || Array.isArray(given) || !classNameOf(given))
      : typeof given === 'string' ||
        typeof given === 'boolean' ||
        Number.isFinite(given) ||
        (given === undefined && key !== '' && !Array.isArray(this));
  if (isKept) return value;
  const what = `${key ? `the field ${JSON.stringify(key)} of a task` : 'a task'} is ${describeValue(given)}`;
  throw new TypeError(`${what}, which JSON cannot hold: convert it, or give the queue a codec`);
}

const jsonCodec = (utf8 = new TextDecoder('utf-8', { fatal: true })): QueueCodec<unknown> => ({
  encode: (task) => JSON.stringify(task, unchanged),
  decode: (body) => JSON.parse(utf8.decode(body)),
});

/** The client's bytes are a view of all that came with them, and a dead letter needs them unchanged. */
const onCopies = (codec: QueueCodec<unknown>): QueueCodec<unknown> => ({
  encode: (task) => refusePromise(codec.encode(task), 'codec'),
  decode: (body) => refusePromise(codec.decode(keptBytes(body) as Uint8Array), 'codec'),
});

const matching = (wanted: string, pattern: RegExp) =>
  need<string>(wanted, (given) => typeof given === 'string' && pattern.test(given));

/** Consumers send several heartbeats per `ackWait`, so a shorter one would not be reliable. */
const MIN_ACK_WAIT_MS = 500;

const ackWaitRule: Rule<number> = need(
  `a number of milliseconds from ${MIN_ACK_WAIT_MS}, up to ${LONGEST_MS}`,
  (given) => typeof given === 'number' && given >= MIN_ACK_WAIT_MS && given <= LONGEST_MS,
);

const connectionRule: Rule<CheckedQueue['connection']> = (given, option) => {
  if (typeof given === 'string' && given !== '') return given;
  if (isRecord(given)) return given;
  const what = 'an address such as "nats://127.0.0.1:4222", connection options, or a NatsConnection';
  throw given === undefined
    ? new OptionError(option, given, `${option} is missing: give ${what}`)
    : refusal(option, given, what);
};

const nameRule: Rule<string> = (given, option) => {
  if (typeof given === 'string' && /^[A-Za-z0-9-]{1,64}$/.test(given)) return given;
  if (given === undefined) throw new OptionError(option, given, `${option} is missing: give the queue a name`);
  throw refusal(option, given, 'a name of letters, digits and "-", up to 64');
};

/** @throws OptionError: an option is missing, unknown or wrong. */
export function checkQueue(given: unknown): CheckedQueue {
  const serverName = matching('a name without spaces, ".", "*", ">" or slashes', /^[^\s.*>/\\]+$/);
  const isCodec = (codec: QueueCodec<unknown>) =>
    isRecord(codec) && typeof codec.encode === 'function' && typeof codec.decode === 'function';
  const checked = checkAll(given, {
    connection: connectionRule,
    name: nameRule,
    replicas: or(
      need<number>('1, 3 or 5', (count) => [1, 3, 5].includes(count)),
      1,
    ),
    ackWait: or(ackWaitRule),
    maxDeliveries: or(whole(2), 5),
    codec: or(need('an object with the functions encode and decode', isCodec)),
    stream: or(serverName),
    subject: or(matching('a subject without spaces or wildcards', /^[^\s.*>]+(\.[^\s.*>]+)*$/)),
    consumer: or(serverName, 'workers'),
  } as Rules<CheckedQueue>);
  const { name, codec, stream = `RG_${name}_TASKS`, subject = `rg.${name}.tasks` } = checked;
  return { ...checked, codec: codec ? onCopies(codec) : jsonCodec(), stream, subject };
}

export const checkConsume = (given: unknown): ConsumeOptions =>
  checkAll<ConsumeOptions>(given, { untilEmpty: or(flag), onRejected: or(callable<() => void>()) });

export const checkTasks = (given: unknown): unknown =>
  need(
    'an array or another iterable, and no text',
    (tasks) =>
      typeof tasks === 'object' && tasks !== null && (Symbol.iterator in tasks || Symbol.asyncIterator in tasks),
  )(given, 'tasks');

export const checkAdd = (given: unknown): { id: string | undefined; signal: AbortSignal | undefined } =>
  checkAll(given, {
    id: or(matching('one line of text without spaces around it', /^\S(.*\S)?$/)),
    signal: or(need<AbortSignal>('an AbortSignal', (signal: unknown) => signal instanceof AbortSignal)),
  });
