/**
 * The worker pool for many machines, over NATS JetStream. Node only. Install its client first:
 * `npm install @nats-io/transport-node`.
 *
 * @module rearguard/nats
 * @group Reference
 */

export { type Board, type BoardOptions, serveBoard } from './board/serve-board.js';
export type { HostPhase, HostStatus, WorkerHost } from './nats/host/host-types.js';
export {
  ConnectionError,
  ReplacedError,
  RunDeletedError,
  RunEndedError,
  ServerVersionError,
  StorageFullError,
} from './nats/nats-errors.js';
export { natsPool } from './nats/nats-pool.js';
export { openNatsPool } from './nats/open-nats-pool.js';
export type {
  ControllerOptions,
  NatsConnect,
  NatsPoolOptions,
  OpenNatsPoolOptions,
  ServeWorkersOptions,
  WhenLeft,
} from './nats/options/nats-options.js';
export type { SharedLimits } from './nats/options/shared-limits.js';
export { serveWorkers } from './nats/serve-workers.js';
