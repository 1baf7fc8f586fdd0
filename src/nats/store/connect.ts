import type { ConnectionOptions, NatsConnection } from '@nats-io/transport-node';
import { connect } from '#nats-client';
import { describeThrown } from '../../errors/describe-thrown.js';
import { checkServerVersion } from '../broker/server-version.js';
import { ConnectionError } from '../nats-errors.js';
import type { NatsConnect } from '../options/nats-options.js';

/** An open connection to NATS. */
export interface Connected {
  readonly nc: NatsConnection;
  /** Prefix of the subjects for replies. */
  readonly inboxPrefix: string | undefined;
  /** Closes the connection if it was opened here. */
  leave(): Promise<void>;
}

const CONNECT_TIMEOUT_MS = 30_000;
/** Short, because a server that is being killed may accept a connection and never answer. */
const ATTEMPT_TIMEOUT_MS = 2_000;
const RETRY_MS = 100;

/**
 * Connects to a server, or uses the connection that was given, and checks the version of the server.
 *
 * @throws ConnectionError: no server could be reached within 30 s, or it refused the connection. ServerVersionError: the server is too old.
 */
export async function connected(given: NatsConnect, name: string, signal: AbortSignal): Promise<Connected> {
  const own = isConnection(given) ? undefined : await connectWithRetry(optionsOf(given), name, signal);
  const nc = own ?? (given as NatsConnection);
  const leave = async (): Promise<void> => {
    await own?.close();
  };
  try {
    const { info } = nc;
    if (!info) throw new ConnectionError('the connection that was given is closed');
    checkServerVersion(info.version, nc.getServer());
    const { options } = nc as { options?: ConnectionOptions };
    return { nc, inboxPrefix: options?.inboxPrefix, leave };
  } catch (error) {
    await leave();
    throw error;
  }
}

const isConnection = (given: NatsConnect): given is NatsConnection =>
  typeof given === 'object' && 'publish' in given && typeof given.publish === 'function';

function optionsOf(given: string | ConnectionOptions): ConnectionOptions {
  const options = typeof given === 'string' ? { servers: given.split(',').map((server) => server.trim()) } : given;
  return { reconnectTimeWait: RETRY_MS, timeout: ATTEMPT_TIMEOUT_MS, ...options, maxReconnectAttempts: -1 };
}

async function connectWithRetry(
  options: ConnectionOptions,
  name: string,
  signal: AbortSignal,
): Promise<NatsConnection> {
  const until = performance.now() + CONNECT_TIMEOUT_MS;
  for (;;) {
    try {
      return await connect({ name, ...options });
    } catch (error) {
      if (isPermanent(error) || signal.aborted || performance.now() > until) throw unreachable(options, error);
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }
}

/** Whether a retry cannot help. */
const isPermanent = (error: unknown): boolean =>
  error instanceof Error &&
  /Authorization|Authentication|InvalidArgument|certificate|self[- ]signed/i.test(`${error.name} ${error.message}`);

function unreachable({ servers }: ConnectionOptions, cause: unknown): ConnectionError {
  const where = [servers ?? '127.0.0.1:4222'].flat().map(withoutPassword).join(', ');
  return new ConnectionError(`no connection to NATS at ${where}: ${describeThrown(cause)}`, { cause });
}

/** The address without `user:password@`. */
const withoutPassword = (server: string): string => server.replace(/^(\w+:\/\/)?.*@/, '$1');
