import type * as KeyValue from '@nats-io/kv';
import { requireClient } from './require-client.js';

// Node loads this module for `#nats-kv`. Bundlers load the package itself.
const client = requireClient('@nats-io/kv') as typeof KeyValue;

export const Kvm: typeof KeyValue.Kvm = client.Kvm;
