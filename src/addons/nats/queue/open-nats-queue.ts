import type { OpenSource } from '../../../base/contract/source.js';
import { describeValue } from '../../../base/errors/describe-value.js';
import { OptionError } from '../../../base/errors/error-classes.js';
import { keptBytes } from '../../../base/serialization/serializer.js';
import { SOURCE, type StreamInfo, type StreamOptions } from '../../../pool/extension.js';
import { unlessAborted } from '../connection.js';
import { ConnectionError } from '../errors.js';
import { addAll } from './add-all.js';
import { onOutcome } from './delivery.js';
import { checkAdd, checkConsume, checkQueue, checkTasks } from './options.js';
import { trackResults } from './results.js';
import { QueueSource } from './source.js';
import { QueueStore } from './store.js';
import type { NatsQueue, NatsQueueOptions, QueueCodec, QueueMessage } from './types.js';

/**
 * Opens a durable queue on a NATS server. Any process may add tasks, and any number of pools consume them. The server holds the tasks and delivers them again.
 *
 * ```marbles
 * deadLetters: the run goes on
 *
 * scheduler    a-b-(c|)
 * worker 1     a=b=====(!c)==----
 * deadLetters  --------b---------
 * pool$        --A-----------(C|)
 * ```
 *
 * Spread `queue.consume()` into the options of `workerPool`. A task is acknowledged when you are done with its result: when `processResult` and each `mapAsync` are through, or a `for await` asks for the next. A plain subscriber takes it at once, and so does a `journal`. A task that fails for good, cannot be decoded or kills each consumer becomes a dead letter.
 * The queue is a JetStream work queue with a pull consumer. Both are created if they are missing.
 *
 * **Backpressure** A consumer fetches a task for each free slot. Of short tasks it fetches ahead about as many as it finishes in 0.2 s, up to `queueCapacity`. A task that waits for its `key` or a retry fills no slot, so more are fetched, up to the same limit. It keeps them for as long as they wait or run.
 *
 * **Cancellation** Tasks that a pool cancels, and those whose result is dropped, as by a `break`, go back to the queue when the open fetch ends, usually within a second. A drain fetches no more.
 *
 * **Guarantees** Each task that was stored is acknowledged after its result was taken, or becomes a dead letter. After a crash or an outage it may run again. There is no order among consumers.
 * While the server is away, everything waits, with a process warning. A consumer errors with a `ConnectionError` if it reaches no server in its first 30 s, or is refused, and with a `ServerVersionError` if the server is too old.
 *
 * @typeParam T - task: what JSON can hold, unless you give a `codec`. Any other value, such as a `Date` or a `Buffer`, is refused.
 * @param options - the server and the name of the queue.
 * @returns the queue. It connects when it is first used; close it at the end.
 * @throws OptionError: an option is missing, unknown or wrong.
 * @example
 * {@includeCode ../../../../docs/snippets/nats-queue/consume.ts}
 */
export function openNatsQueue<T = unknown>(options: NatsQueueOptions<T>): NatsQueue<T> {
  const store = new QueueStore(checkQueue(options));
  const codec = store.options.codec as QueueCodec<T>;
  const encode = (task: T): Uint8Array | string => {
    const body = keptBytes(codec.encode(task));
    if (typeof body === 'string' || body instanceof Uint8Array) return body;
    throw new TypeError(`a task must be encoded as text or bytes: ${describeValue(task)} gave ${describeValue(body)}`);
  };
  const sources = new Set<QueueSource>();
  const close = async (): Promise<void> => {
    const reason = new ConnectionError(`the queue ${store.options.name} is closed`);
    // Consumers still need the connection to return their tasks.
    await Promise.all([...sources].map((source) => source.cancel(reason)));
    await store.connection.close(reason);
  };
  return {
    async add(task, given = {}) {
      const { id, signal } = checkAdd(given);
      const stored = store.add(encode(task), id, signal);
      return signal ? unlessAborted(stored, signal) : stored;
    },
    async addAll(tasks) {
      checkTasks(tasks);
      return addAll(store, tasks, encode);
    },
    consume(given = {}) {
      const checked = checkConsume(given);
      const opener =
        (streamOptions?: StreamOptions): OpenSource<unknown> =>
        (sink, sourceOptions) =>
          new QueueSource({ store, sources, options: checked, streamOptions }, sink, sourceOptions);
      const wrapStream =
        ({ options }: StreamInfo) =>
        () =>
          trackResults(opener(options), options);
      return {
        scheduler: Object.assign(() => rejectDirectUse(), { [SOURCE]: Object.assign(opener(), { wrapStream }) }),
        payload: (message: QueueMessage<T>) => message.data,
        onOutcome,
      };
    },
    counts: () => store.counts(),
    async *deadLetters() {
      for await (const letter of store.deadLetters()) yield { data: tryDecode(codec, letter.bytes), ...letter };
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

function rejectDirectUse(): never {
  const advice = 'give it to workerPool or solve, together with payload and onOutcome';
  throw new OptionError('scheduler', undefined, `the scheduler of a queue cannot be read alone: ${advice}`);
}

function tryDecode<T>(codec: QueueCodec<T>, bytes: Uint8Array): T | undefined {
  try {
    return codec.decode(bytes);
  } catch {
    return undefined;
  }
}
