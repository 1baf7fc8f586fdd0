import { setTimeout as pause } from 'node:timers/promises';
import type { ConnectionOptions, NatsConnection } from '@nats-io/transport-node';
import { connect } from '#nats-client';
import { describeThrown } from '../../../base/errors/describe-thrown.js';
import { asGiven } from '../../../base/interop/pollution.js';
import { ConnectionError } from '../nats-errors.js';

const CONNECT_TIMEOUT_MS = 30_000;
const RETRY_MS = 100;

const DEFAULTS: ConnectionOptions = {
  reconnectTimeWait: RETRY_MS,
  // Short, because a server that is being killed may accept a connection and never answer.
  timeout: 2_000,
  // Only pings find out that the machine of the server has vanished.
  pingInterval: 10_000,
};

/** The failures that another try cannot mend, and what can. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [
    /does not support 'tls'|'tls' is not available/,
    'the server offers no TLS; turn it on there, or connect without tls:// and the option tls',
  ],
  [
    /doesn't exist|ENOENT|EACCES: permission denied, open|EISDIR/,
    'a file for TLS cannot be read; check tls.caFile, tls.certFile and tls.keyFile',
  ],
  [
    /certificate|self[- ]signed|ERR_(O?SSL|TLS)_/i,
    'TLS has failed; check tls.caFile, tls.certFile, tls.keyFile and the name of the server',
  ],
  [/Authorization|Authentication/i, 'the server refuses the credentials'],
  [/InvalidArgument|Invalid URL/, 'the option connection is not valid'],
];

/**
 * Opens a connection that reconnects for ever.
 *
 * @throws ConnectionError: at once if another try cannot help, or else after 30 s.
 */
export async function dial(
  given: string | ConnectionOptions,
  name: string,
  signal: AbortSignal,
): Promise<NatsConnection> {
  const own = typeof given === 'string' ? { servers: given.split(',').map((server) => server.trim()) } : given;
  const options = asGiven<ConnectionOptions>(own);
  const tls = [options.servers ?? []].flat().some((server) => /^tls:\/\//i.test(server)) && { tls: options.tls ?? {} };
  const until = performance.now() + CONNECT_TIMEOUT_MS;
  for (;;) {
    try {
      return await connect({
        name,
        ...DEFAULTS,
        ...own,
        ...tls,
        maxReconnectAttempts: -1,
        waitOnFirstConnect: false,
      });
    } catch (cause) {
      const advice = adviceFor(cause);
      const isLate = performance.now() > until && !options.waitOnFirstConnect;
      if (advice || isLate) throw unreachable(options, advice ?? `tried for ${CONNECT_TIMEOUT_MS / 1000} s`, cause);
    }
    await pause(RETRY_MS, undefined, { signal });
  }
}

function adviceFor(error: unknown): string | undefined {
  const { name, code, message } = Object(error) as NodeJS.ErrnoException;
  return ADVICE.find(([pattern]) => pattern.test(`${name} ${code} ${message}`))?.[1];
}

function unreachable({ servers, port = 4222 }: ConnectionOptions, why: string, cause: unknown): ConnectionError {
  const where = [servers ?? `127.0.0.1:${port}`].flat().map(withoutPassword).join(', ');
  return new ConnectionError(`no connection to NATS at ${where}: ${why} (${describeThrown(cause)})`, { cause });
}

/** The address without `user:password@`. */
const withoutPassword = (server: string): string => server.replace(/^(\w+:\/\/)?.*@/, '$1');
