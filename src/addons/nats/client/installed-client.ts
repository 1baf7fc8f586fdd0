// Node loads this module for `#nats-client`. Bundlers load the package itself.

import type * as Transport from '@nats-io/transport-node';
import { requireClient } from './require-client.js';

const transport = requireClient('@nats-io/transport-node') as typeof Transport;

export const connect: typeof Transport.connect = transport.connect;
export const credsAuthenticator: typeof Transport.credsAuthenticator = transport.credsAuthenticator;
export const nuid: typeof Transport.nuid = transport.nuid;
export const headers: typeof Transport.headers = transport.headers;
