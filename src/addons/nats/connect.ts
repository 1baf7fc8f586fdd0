import { unescape as percentDecoded } from 'node:querystring';
import { setTimeout as pause } from 'node:timers/promises';
import type { ConnectionOptions, NatsConnection } from '@nats-io/transport-node';
import { warn } from '#platform';
import { describeThrown } from '../../base/errors/describe-thrown.js';
import { safeOptions } from '../../base/interop/prototype-pollution.js';
import { ConnectionError } from './errors.js';
import { connectWithoutLeaks } from './sockets.js';

const CONNECT_TIMEOUT_MS = 30_000;
const RETRY_MS = 100;
/** How long a server may be silent before there is a warning. A restart takes less. */
const SILENT_SECONDS = 3;

const DEFAULTS: ConnectionOptions = {
  reconnectTimeWait: RETRY_MS,
  // Short, because a server that is being killed may accept a connection and never answer.
  timeout: 2_000,
  // Only pings detect that the server's machine has vanished. The client then switches servers after 4 to 6 s.
  pingInterval: 2_000,
};

/** Permanent connection errors, and advice for each. */
const ADVICE: readonly (readonly [RegExp, string])[] = [
  [
    /does not support 'tls'|'tls' is not available/,
    'the server does not support TLS; enable it, or connect without tls:// and the tls option',
  ],
  [
    /doesn't exist|ENOENT|EACCES: permission denied, open|EISDIR/,
    'a TLS file cannot be read; check tls.caFile, tls.certFile and tls.keyFile',
  ],
  [
    /certificate|self[- ]signed|ERR_(O?SSL|TLS)_/i,
    'the TLS handshake failed; check tls.caFile, tls.certFile, tls.keyFile and the name of the server',
  ],
  [/Authorization|Authentication/i, 'the server rejected the credentials'],
  [/InvalidArgument|Invalid URL/, 'the connection option is invalid'],
];

/**
 * Opens a connection that reconnects forever, and warns once per outage.
 *
 * @throws ConnectionError: immediately if a retry cannot help, otherwise after 30 s.
 */
export async function dial(
  given: string | ConnectionOptions,
  name: string,
  signal: AbortSignal,
): Promise<NatsConnection> {
  const own = typeof given === 'string' ? { servers: given.split(',').map((server) => server.trim()) } : given;
  const options = safeOptions<ConnectionOptions>(own);
  const tls = [options.servers ?? []].flat().some((server) => /^tls:\/\//i.test(server)) && { tls: options.tls ?? {} };
  const until = performance.now() + CONNECT_TIMEOUT_MS;
  const waiting = `waiting for a NATS server at ${addressOf(options)}: check the address, or start one with "npx rearguard server"`;
  const notice = setTimeout(() => signal.aborted || warn(waiting), SILENT_SECONDS * 1000);
  try {
    for (;;) {
      try {
        const nc = await connectWithoutLeaks({
          name,
          ...DEFAULTS,
          // The client would capture two stack traces for each request, which is half the CPU time of a publisher.
          noAsyncTraces: true,
          ...loginIn(options),
          ...own,
          ...tls,
          ...(options.servers && { servers: [options.servers].flat().map(withoutPassword) }),
          maxReconnectAttempts: -1,
          waitOnFirstConnect: false,
        });
        void nc.closed().then(warnOfOutages(nc));
        return nc;
      } catch (cause) {
        const advice = adviceFor(cause);
        const isLate = performance.now() > until && !options.waitOnFirstConnect;
        if (advice || isLate) throw unreachable(options, advice ?? `tried for ${CONNECT_TIMEOUT_MS / 1000} s`, cause);
      }
      await pause(RETRY_MS, undefined, { signal });
    }
  } finally {
    clearTimeout(notice);
  }
}

/** Reconnects to the next server of a cluster. On its own, version 3.4 of the client would first try the same one. */
export function switchServer(nc: NatsConnection): void {
  type Servers = { servers?: unknown[]; getCurrentServer(): unknown; selectServer(): unknown };
  const list = (nc as { protocol?: { servers?: Servers } }).protocol?.servers;
  if (list?.servers && list.servers[0] === list.getCurrentServer()) list.selectServer();
  nc.reconnect().catch(() => undefined);
}

/** Connections whose last ping has no answer. `warnOfOutages` reports them, so other warnings are suppressed. */
export const silentConnections: WeakSet<object> = new WeakSet();

/**
 * Warns once per outage of the server. Returns a function that stops watching.
 * It pings, because the connection to a server that is frozen, or whose machine is gone, looks open for a long time.
 */
export function warnOfOutages(nc: Pick<NatsConnection, 'flush' | 'getServer'>): () => void {
  let server = nc.getServer();
  let unanswered = 0;
  const answered = (): void => {
    server = nc.getServer();
    unanswered = 0;
    silentConnections.delete(nc);
  };
  const timer = setInterval(() => {
    if (unanswered > 0) silentConnections.add(nc);
    if (unanswered++ === SILENT_SECONDS)
      warn(
        `waiting for the NATS server at ${server}, which has not responded for ${SILENT_SECONDS} s: check that it ` +
          'runs and can be reached. Work resumes when it is back',
      );
    nc.flush().then(answered, () => undefined);
  }, 1000).unref();
  return () => clearInterval(timer);
}

/** The client does not log in with `user:password@` of an address, and may misread the address for it. */
function loginIn({ servers }: ConnectionOptions): ConnectionOptions {
  const [, user, pass] = /^(?:\w+:\/\/)?([^:/]+):(?!\/\/)(.*)@/.exec([servers].flat()[0] ?? '') ?? [];
  return user && pass ? { user: percentDecoded(user), pass: percentDecoded(pass) } : {};
}

function adviceFor(error: unknown): string | undefined {
  const { name, code, message } = Object(error) as NodeJS.ErrnoException;
  return ADVICE.find(([pattern]) => pattern.test(`${name} ${code} ${message}`))?.[1];
}

const unreachable = (options: ConnectionOptions, reason: string, cause: unknown): ConnectionError =>
  new ConnectionError(`no connection to NATS at ${addressOf(options)}: ${reason} (${describeThrown(cause)})`, {
    cause,
  });

const addressOf = ({ servers, port = 4222 }: ConnectionOptions): string =>
  [servers ?? `127.0.0.1:${port}`].flat().map(withoutPassword).join(', ');

/** The address without `user:password@`. */
const withoutPassword = (server: string): string => server.replace(/^(\w+:\/\/)?.*@/, '$1');
