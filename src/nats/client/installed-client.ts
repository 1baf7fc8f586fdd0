import type * as JetStream from '@nats-io/jetstream';
import type * as KeyValue from '@nats-io/kv';
import type * as ObjectStore from '@nats-io/obj';
import type * as Transport from '@nats-io/transport-node';
import { requirePackages } from '../../runtime/node/require-packages.js';

// Node loads this module for `#nats-client`.
const [transport, js, kv, obj] = requirePackages('rearguard/nats', [
  '@nats-io/transport-node',
  '@nats-io/jetstream',
  '@nats-io/kv',
  '@nats-io/obj',
]) as [typeof Transport, typeof JetStream, typeof KeyValue, typeof ObjectStore];

export const AckPolicy: typeof JetStream.AckPolicy = js.AckPolicy;
export const DeliverPolicy: typeof JetStream.DeliverPolicy = js.DeliverPolicy;
export const DiscardPolicy: typeof JetStream.DiscardPolicy = js.DiscardPolicy;
export const JetStreamApiError: typeof JetStream.JetStreamApiError = js.JetStreamApiError;
export const jetstream: typeof JetStream.jetstream = js.jetstream;
export const jetstreamManager: typeof JetStream.jetstreamManager = js.jetstreamManager;
export const RetentionPolicy: typeof JetStream.RetentionPolicy = js.RetentionPolicy;
export const StorageType: typeof JetStream.StorageType = js.StorageType;
export const Kvm: typeof KeyValue.Kvm = kv.Kvm;
export const Objm: typeof ObjectStore.Objm = obj.Objm;
export const connect: typeof Transport.connect = transport.connect;
export const createInbox: typeof Transport.createInbox = transport.createInbox;
export const credsAuthenticator: typeof Transport.credsAuthenticator = transport.credsAuthenticator;
export const millis: typeof Transport.millis = transport.millis;
export const nanos: typeof Transport.nanos = transport.nanos;
export const nuid: typeof Transport.nuid = transport.nuid;
export const headers: typeof Transport.headers = transport.headers;
