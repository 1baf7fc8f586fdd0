/**
 * The worker pool for many machines, over NATS JetStream. Node only. Install its client first:
 * `npm install @nats-io/transport-node @nats-io/jetstream @nats-io/kv`.
 *
 * @module rearguard/nats
 * @group Reference
 */

// At home in rearguard/report, which needs no NATS client.
export { serveBoard } from './addons/monitor/board/serve-board.js';
export type { WorkerHost } from './addons/nats/host/host-types.js';
export {
  ConnectionError,
  ReplacedError,
  RunDeletedError,
  RunEndedError,
  ServerVersionError,
  StorageFullError,
} from './addons/nats/nats-errors.js';
export { natsPool } from './addons/nats/nats-pool.js';
export { openNatsPool } from './addons/nats/open-nats-pool.js';
export type {
  ControllerOptions,
  NatsConnect,
  NatsPoolOptions,
  OpenNatsPoolOptions,
  ServeWorkersOptions,
  WhenLeft,
} from './addons/nats/options/nats-options.js';
export type { SharedLimits } from './addons/nats/options/shared-limits.js';
export type { Hosts, HostsOf } from './addons/nats/options/typed-host-name.js';
export { openNatsQueue } from './addons/nats/queue/open-nats-queue.js';
export type {
  ConsumeOptions,
  NatsQueue,
  NatsQueueOptions,
  QueueCodec,
  QueueConsumer,
  QueueCounts,
  QueueDeadLetter,
  QueueMessage,
} from './addons/nats/queue/queue-types.js';
export { serveWorkers } from './addons/nats/serve-workers.js';
export type { HostPhase, HostStatus } from './base/contract/pool-status.js';
