import { asText } from '../command-line.js';
import { type Flags, flag } from '../flags.js';

export type ConnectionFlags = {
  readonly [K in 'creds' | 'user' | 'tls-ca' | 'tls-cert' | 'tls-key' | 'inbox-prefix']?: string | undefined;
};

/** How `rearguard queue` and `rearguard run` log in. This file loads no client, so that a local run needs none. */
export const CONNECTION_FLAGS: Flags<ConnectionFlags> = {
  creds: flag(asText, 'FILE', 'credentials file; or --user NAME, with NATS_PASSWORD set'),
  user: flag(asText),
  'tls-ca': flag(asText, 'FILE', "certificate of the authority that signed the server's"),
  'tls-cert': flag(asText, 'FILE', 'certificate of this client, with --tls-key FILE'),
  'tls-key': flag(asText),
  'inbox-prefix': flag(asText, 'TEXT', 'prefix of reply subjects (default _INBOX)'),
};
