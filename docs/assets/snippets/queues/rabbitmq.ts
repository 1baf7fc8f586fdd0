import { type ConsumeMessage, connect } from 'amqplib';
import { drainOnSignals, type WorkerOf, withPayload, workerPool } from 'rearguard';
import { lastValueFrom, Observable } from 'rxjs';
import type solver from './count.worker.js';
import { save } from './save.js';

const lost = new AbortController();
const fail = (error?: Error) => lost.abort(error);

const connection = await connect(process.env.BROKER_URL ?? 'amqp://localhost');
connection.on('error', fail).on('close', fail);
const channel = await connection.createChannel();
channel.on('error', fail);
await channel.assertQueue('failed');
await channel.assertQueue('texts', { deadLetterExchange: '', deadLetterRoutingKey: 'failed' });
await channel.prefetch(200);

const messages$ = new Observable<ConsumeMessage>((subscriber) => {
  const receive = (message: ConsumeMessage | null) =>
    message ? subscriber.next(message) : fail(new Error('RabbitMQ has cancelled the consumer'));
  channel.consume('texts', receive, { consumerTag: 'counter' }).catch(fail);
  return () => void channel.cancel('counter').catch(fail);
});

const worker: WorkerOf<typeof solver> = new URL('./count.worker.js', import.meta.url);
const counts$ = workerPool({
  scheduler: messages$,
  worker: withPayload(worker, (message: ConsumeMessage) => JSON.parse(message.content.toString())),
  signal: lost.signal,
  processConcurrency: 50,
  // Unfinished tasks stay with the broker, so a shutdown needs no warning.
  onInterrupted: () => undefined,
  async onOutcome(outcome) {
    if (outcome.status === 'done') {
      await save(outcome.value);
      channel.ack(outcome.task);
    } else {
      const requeue = outcome.status === 'cancelled';
      channel.reject(outcome.task, requeue);
    }
  },
});

drainOnSignals(counts$);
await lastValueFrom(counts$, { defaultValue: undefined });
// Close the channel first, or the last acknowledgements may be lost.
await channel.close();
await connection.close();
