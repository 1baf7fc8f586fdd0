import { createNatsQueue } from 'rearguard/nats';

const queue = createNatsQueue<string>({ connection: process.env.NATS_URL ?? 'nats://127.0.0.1:4222', name: 'texts' });
await queue.addAll(['one', 'two words', 'now three words']);
await queue.close();
