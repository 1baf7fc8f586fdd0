import { isObservable } from 'rxjs';
import { classNameOf, describeValue } from '../../../base/errors/describe-value.js';
import { assertNotPromise, keptBytes } from '../../../base/serialization/serializer.js';
import {
  callable,
  checkAll,
  flag,
  integerAtLeast,
  isRecord,
  need,
  or,
  type Rules,
} from '../../../platform/option-rules.js';
import { ackWaitRule, natsRules } from '../options.js';
import type { ConsumeOptions, NatsQueueOptions, QueueCodec } from './types.js';

/** `NatsQueueOptions` after validation. `ackWait` has no default here, because an existing consumer has its own. */
export interface CheckedQueue extends Pick<NatsQueueOptions, 'connection' | 'name' | 'ackWait'> {
  readonly replicas: number;
  readonly maxDeliveries: number;
  readonly codec: QueueCodec<unknown>;
  readonly stream: string;
  readonly subject: string;
  readonly consumer: string;
}

/** A replacer that rejects values that do not survive a round trip. An `undefined` property reads the same afterwards. */
function unchanged(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const input = this[key];
  const isKept =
    typeof input === 'object'
      ? input === value && (input === null || Array.isArray(input) || !classNameOf(input))
      : typeof input === 'string' ||
        typeof input === 'boolean' ||
        Number.isFinite(input) ||
        (input === undefined && key !== '' && !Array.isArray(this));
  if (isKept) return value;
  const what = `${key ? `the field ${JSON.stringify(key)} of a task` : 'a task'} is ${describeValue(input)}`;
  throw new TypeError(`${what}, which JSON cannot represent: convert it, or give the queue a codec`);
}

const jsonCodec = (utf8 = new TextDecoder('utf-8', { fatal: true })): QueueCodec<unknown> => ({
  encode: (task) => JSON.stringify(task, unchanged),
  decode: (body) => JSON.parse(utf8.decode(body)),
});

/** The client's bytes are a view into a shared buffer, and a dead letter needs them unchanged. */
const onCopies = (codec: QueueCodec<unknown>): QueueCodec<unknown> => ({
  encode: (task) => assertNotPromise(codec.encode(task), 'codec'),
  decode: (body) => assertNotPromise(codec.decode(keptBytes(body) as Uint8Array), 'codec'),
});

const matching = (expected: string, pattern: RegExp) =>
  need<string>(expected, (input) => typeof input === 'string' && pattern.test(input));

/** @throws OptionError: an option is missing, unknown or wrong. */
export function checkQueue(input: unknown): CheckedQueue {
  const serverName = matching('a name without spaces, ".", "*", ">" or slashes', /^[^\s.*>/\\]+$/);
  const isCodec = (codec: QueueCodec<unknown>) =>
    isRecord(codec) && typeof codec.encode === 'function' && typeof codec.decode === 'function';
  const checked = checkAll(input, {
    ...natsRules(),
    ackWait: or(ackWaitRule),
    maxDeliveries: or(integerAtLeast(2), 5),
    codec: or(need('an object with the functions encode and decode', isCodec)),
    stream: or(serverName),
    subject: or(matching('a subject without spaces or wildcards', /^[^\s.*>]+(\.[^\s.*>]+)*$/)),
    consumer: or(serverName, 'workers'),
  } as Rules<CheckedQueue>);
  const { name, codec, stream = `RG_${name}_TASKS`, subject = `rg.${name}.tasks` } = checked;
  return { ...checked, codec: codec ? onCopies(codec) : jsonCodec(), stream, subject };
}

export const checkConsume = (input: unknown): ConsumeOptions =>
  checkAll<ConsumeOptions>(input, { untilEmpty: or(flag), onRejected: or(callable<() => void>()) });

export const checkTasks = (input: unknown): unknown =>
  need(
    'an array, an iterable other than a string, an async iterable or an Observable',
    (tasks) =>
      typeof tasks === 'object' &&
      tasks !== null &&
      (isObservable(tasks) || Symbol.iterator in tasks || Symbol.asyncIterator in tasks),
  )(input, 'tasks');

export const checkAdd = (input: unknown): { id: string | undefined; signal: AbortSignal | undefined } =>
  checkAll(input, {
    id: or(matching('one line of text without spaces around it', /^\S(.*\S)?$/)),
    signal: or(need<AbortSignal>('an AbortSignal', (signal: unknown) => signal instanceof AbortSignal)),
  });
