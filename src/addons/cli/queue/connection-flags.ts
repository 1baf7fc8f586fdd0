import { asText } from '../command-line.js';
import { type Flags, flag } from '../flags.js';

export type ConnectionFlags = {
  readonly [K in 'creds' | 'user' | 'tls-ca' | 'tls-cert' | 'tls-key' | 'inbox-prefix']?: string | undefined;
};

/**
 * The connection flags of `rearguard queue` and `rearguard run`. This file must not import the NATS client, which is
 * optional for local runs.
 */
export const CONNECTION_FLAGS: Flags<ConnectionFlags> = {
  creds: flag(asText, 'FILE', 'credentials file; or --user NAME, with NATS_PASSWORD set'),
  user: flag(asText),
  'tls-ca': flag(asText, 'FILE', 'CA certificate used to verify the server'),
  'tls-cert': flag(asText, 'FILE', 'certificate of this client, with --tls-key FILE'),
  'tls-key': flag(asText),
  'inbox-prefix': flag(asText, 'TEXT', 'prefix of reply subjects (default _INBOX)'),
};
