/**
 * Distributed pools and a durable work queue on NATS JetStream. Node only. Install its client first:
 * `npm install @nats-io/transport-node @nats-io/jetstream @nats-io/obj`.
 *
 * @module rearguard/nats
 * @group Reference
 */

export { ConnectionError, ServerVersionError } from './addons/nats/errors.js';
export type { NatsOptions } from './addons/nats/options.js';
export { createNatsQueue } from './addons/nats/queue/create-nats-queue.js';
export type {
  ConsumeOptions,
  NatsQueue,
  NatsQueueOptions,
  QueueCodec,
  QueueConsumer,
  QueueCounts,
  QueueDeadLetter,
  QueueMessage,
} from './addons/nats/queue/types.js';
export { remote } from './addons/nats/remote/remote.js';
export { type PoolServer, type ServeOptions, serve } from './addons/nats/remote/serve.js';
