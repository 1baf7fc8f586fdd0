import type { Given } from '../command-line.js';

type Flag = 'creds' | 'user' | 'tls-ca' | 'tls-cert' | 'tls-key' | 'inbox-prefix';

/** How `rearguard host` and `rearguard run` log in. This file loads no client, so that a local run needs none. */
export const CONNECTION_FLAGS: Readonly<Record<Flag, { readonly type: 'string' }>> = {
  creds: { type: 'string' },
  user: { type: 'string' },
  'tls-ca': { type: 'string' },
  'tls-cert': { type: 'string' },
  'tls-key': { type: 'string' },
  'inbox-prefix': { type: 'string' },
};

export type ConnectionFlags = Given<typeof CONNECTION_FLAGS>;
