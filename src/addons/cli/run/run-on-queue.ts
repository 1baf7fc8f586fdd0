import type { WorkerPoolOptions } from '../../../base/types/pool-options.js';
import { createNatsQueue } from '../../nats/queue/create-nats-queue.js';
import type { ConsumeOptions, QueueMessage } from '../../nats/queue/types.js';
import { connectionOptions } from '../queue/connection-options.js';
import type { Failures } from './failures.js';
import { checkLine, jsonLine, noJsonError, rawText } from './json-line.js';
import type { QueueAddress, RunArguments } from './run-arguments.js';
import { parseTask } from './task-reader.js';

type Options = WorkerPoolOptions<unknown, unknown, void>;

const dataOf = (message: unknown): unknown => (message as QueueMessage<unknown>).data;

/** Opens the queue of `rearguard run --queue`. `consume` adapts pool options to consume from it. */
export function queueOfRun(
  { servers, name, login, replicas, untilEmpty }: QueueAddress,
  args: RunArguments,
  failures: Failures,
): { consume(options: Options): Options; close(): Promise<void> } {
  const utf8 = new TextDecoder('utf-8', { fatal: true });
  const decode = (body: Uint8Array): unknown => (args.lines ? utf8.decode(body) : parseTask(utf8.decode(body), args));
  const connection = connectionOptions(servers, login, process.env);
  const queue = createNatsQueue({ connection, name, replicas, codec: { encode: jsonLine, decode } });
  const consumeOptions: ConsumeOptions = {
    untilEmpty,
    onRejected({ bytes, error, deliveries }) {
      failures.task({ task: rawText(bytes), error: Object.assign(new Error(), error), attempts: deliveries });
    },
  };
  /** A result that cannot be printed makes its task a dead letter. */
  const unprinted = new WeakMap<object, Error>();
  const consume = ({ key, priority, deadLetters, processResult, ...options }: Options): Options => {
    const consumer = queue.consume(options.worker, consumeOptions);
    return {
      ...options,
      ...consumer,
      key: key && ((message: unknown) => key(dataOf(message))),
      priority: priority && ((message: unknown) => priority(dataOf(message))),
      deadLetters: (letter: { task: unknown }) =>
        (deadLetters as (letter: object) => unknown)({ ...letter, task: dataOf(letter.task) }),
      processResult(result: unknown, message: object) {
        try {
          checkLine(result);
        } catch (error) {
          unprinted.set(message, noJsonError(error as Error));
        }
        return processResult?.(result, dataOf(message));
      },
      onOutcome(outcome: Parameters<typeof consumer.onOutcome>[0]) {
        const error = outcome.status === 'done' && unprinted.get(outcome.task);
        return consumer.onOutcome(error ? { ...outcome, status: 'failed', error: error as never } : outcome);
      },
    } as Options;
  };
  return { consume, close: () => queue.close() };
}
