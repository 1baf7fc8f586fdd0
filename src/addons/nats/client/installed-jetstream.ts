// Node loads this module for `#nats-jetstream`. Bundlers load the package itself.

import type * as JetStream from '@nats-io/jetstream';
import { requireClient } from './require-client.js';

const client = requireClient('@nats-io/jetstream') as typeof JetStream;

export const jetstream: typeof JetStream.jetstream = client.jetstream;
export const jetstreamManager: typeof JetStream.jetstreamManager = client.jetstreamManager;
