// Bundlers load this module for `#nats-client`, so that they include the packages.
export {
  AckPolicy,
  DeliverPolicy,
  DiscardPolicy,
  JetStreamApiError,
  jetstream,
  jetstreamManager,
  RetentionPolicy,
  StorageType,
} from '@nats-io/jetstream';
export { Kvm } from '@nats-io/kv';
export { Objm } from '@nats-io/obj';
export { connect, createInbox, credsAuthenticator, headers, millis, nanos, nuid } from '@nats-io/transport-node';
