// Turns the connection flags into options of the NATS client, and opens a queue with them.

import { readFileSync, statSync } from 'node:fs';
import { type Authenticator, type ConnectionOptions, credsAuthenticator } from '@nats-io/transport-node';
import { tryOr } from '../../../utils/try-or.js';
import type { NatsQueue } from '../../nats/queue/options.js';
import { queueOn } from '../../nats/queue/queue.js';
import { QueueStore } from '../../nats/queue/store.js';
import { type ConnectionFlags, UsageError } from '../flags.js';
import type { NatsAddress } from '../run/run-arguments.js';

export type OpenQueue = NatsQueue<unknown> & { readonly store: QueueStore };

/**
 * Opens the queue that the command line names.
 *
 * @param mustExist - whether a missing queue is an error. Otherwise, it is created.
 */
export function openQueue(
  { servers, name, login, replicas }: NatsAddress,
  codec: object,
  mustExist: boolean,
): OpenQueue {
  const connection = connectionOptions(servers, login);
  const store = new QueueStore({ connection, name, replicas, codec }, mustExist);
  return { ...queueOn(store), store };
}

/**
 * Converts the command line into options of the NATS client.
 *
 * @throws UsageError: an address is empty, or the credentials cannot be read or parsed.
 */
export function connectionOptions(list: string, flags: ConnectionFlags): ConnectionOptions {
  const {
    creds,
    user,
    'inbox-prefix': inboxPrefix,
    'tls-ca': caFile,
    'tls-cert': certFile,
    'tls-key': keyFile,
    'tls-first': handshakeFirst,
  } = flags;
  const tls = {
    ...(caFile && { caFile }),
    ...(certFile && { certFile }),
    ...(keyFile && { keyFile }),
    ...(handshakeFirst && { handshakeFirst }),
  };
  const servers = list.split(',').map((server) => server.trim());
  // An empty address usually comes from an unset shell variable. The client would silently use its default.
  if (servers.includes('')) throw new UsageError('the address of a NATS server is empty: use nats://HOST:PORT');
  // A flag that was not given leaves its option out, so that the client's default applies.
  return {
    servers,
    ...(creds && { authenticator: renewingAuthenticator(creds) }),
    ...(user && { user, pass: process.env.NATS_PASSWORD ?? '' }),
    ...(inboxPrefix && { inboxPrefix }),
    ...(Object.keys(tls).length > 0 && { tls }),
  };
}

/**
 * Checks a credentials file, and reads it again for each login, because it may have been renewed. While it is missing
 * or half-written, the last good credentials are used.
 */
function renewingAuthenticator(file: string): Authenticator {
  let lastGood = readCredentials(file);
  return (nonce) => {
    // A pipe can be read only once. Opening a named pipe again would block the process.
    lastGood = tryOr(() => (statSync(file).isFile() ? readCredentials(file) : lastGood), lastGood);
    return lastGood(nonce);
  };
}

/** @throws UsageError: the file cannot be read or parsed. */
function readCredentials(file: string): Authenticator {
  try {
    // The client cannot parse a text with Windows line endings, or without a last line break.
    const text = `${readFileSync(file, 'utf8').replaceAll('\r', '')}\n`;
    const authenticator = credsAuthenticator(Buffer.from(text));
    // The client parses the text only during a login, where an error would close the connection. This call does it now.
    authenticator();
    return authenticator;
  } catch (error) {
    throw new UsageError(`--creds: ${(error as Error).message}; expected a file with a user's JWT and seed`);
  }
}
