import { type ConsumeMessage, connect } from 'amqplib';
import { drainOnSignals, type WorkerOf, withPayload, workerPool } from 'rearguard';
import { lastValueFrom, Observable } from 'rxjs';
import type solver from './count.worker.ts';
import { save } from './save.ts';

const lost = new AbortController();
const fail = (error?: Error) => lost.abort(error);

const connection = await connect(process.env.BROKER_URL ?? 'amqp://localhost');
connection.on('error', fail).on('close', fail);
const channel = await connection.createChannel();
channel.on('error', fail);
await channel.assertQueue('failed');
await channel.assertQueue('texts', {
  deadLetterExchange: '',
  deadLetterRoutingKey: 'failed',
  arguments: { 'x-queue-type': process.env.QUEUE_TYPE ?? 'classic' },
});
await channel.prefetch(200);

const messages$ = new Observable<ConsumeMessage>((subscriber) => {
  const receive = (message: ConsumeMessage | null) =>
    message ? subscriber.next(message) : fail(new Error('RabbitMQ has cancelled the consumer'));
  channel.consume('texts', receive, { consumerTag: 'counter' }).catch(fail);
});

const worker: WorkerOf<typeof solver> = new URL('./count.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: messages$,
  worker: withPayload(worker, (message: ConsumeMessage) => JSON.parse(message.content.toString())),
  signal: lost.signal,
  processConcurrency: 50,
  // Unfinished tasks stay with the broker, so a shutdown is no error.
  onInterrupted: () => undefined,
  async onOutcome(outcome) {
    // Closing the channel returns the message. If it were requeued now, this consumer could receive it again.
    if (outcome.status === 'cancelled') return;
    if (outcome.status === 'failed') return channel.reject(outcome.task, false);
    await save(outcome.value);
    channel.ack(outcome.task);
  },
});

drainOnSignals(counts$);
await lastValueFrom(counts$, { defaultValue: undefined });
// In any other order, the last acknowledgements may be lost.
await channel.cancel('counter');
await channel.close();
await connection.close();
