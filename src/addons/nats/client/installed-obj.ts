// Node loads this module for `#nats-obj`. Bundlers load the package itself.

import type * as Obj from '@nats-io/obj';
import { requireClient } from './require-client.js';

const client = requireClient('@nats-io/obj') as typeof Obj;

export const Objm: typeof Obj.Objm = client.Objm;
