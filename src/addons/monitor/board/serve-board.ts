/// <reference lib="esnext.disposable" preserve="true" />
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { type AddressInfo, isIP } from 'node:net';
import { firstValueFrom, isObservable, type Observable, take } from 'rxjs';
import type { Observer } from '../../../base/contract/pool-observer.js';
import type { HostStatus, PoolStatus } from '../../../base/contract/pool-status.js';
import { describeThrown } from '../../../base/errors/describe-thrown.js';
import { OptionError } from '../../../base/errors/error-classes.js';
import {
  type Checked,
  checkAll,
  isWhole,
  need,
  or,
  type Rules,
  refusal,
  text,
} from '../../../platform/option-rules.js';
import { BoardHistory, SAMPLE_MS } from './board-history.js';
import { boardPage } from './board-page.js';
import { contentSecurityPolicy } from './page-assets.js';
import { prometheusText } from './prometheus-text.js';

/** Options of `serveBoard`. An option that is `undefined` has its default. */
export interface BoardOptions {
  /** The port, from 0 to 65535. With 0 the system chooses a free one: see `Board.url`. */
  readonly port: number;
  /**
   * The address to listen on. Default `'127.0.0.1'`: only this machine can connect. `'0.0.0.0'` or `'::'` opens the
   * board to the network. It asks for no password, and shows the beginning of tasks that failed.
   */
  readonly address?: string | undefined;
  /** The title of the page, and the label `pool` of every metric. Default: no label. */
  readonly name?: string | undefined;
}

/** The web server that `serveBoard` has started. */
export interface Board extends AsyncDisposable {
  /** Address of the page, such as `http://127.0.0.1:8080/`. */
  readonly url: string;
  /** Closes the port and all connections, and stops watching. The pool or host goes on. Idempotent. */
  close(): Promise<void>;
}

type Answer = readonly [code: number, body: string, type?: string];

/**
 * Serves a page about a pool or a host at `/`, and its metrics for Prometheus at `/metrics`. The page shows hosts, their
 * workers, tasks a second, the oldest task, redeliveries and the latest 20 dead letters. It changes nothing.
 *
 * The board starts no run and does not keep the process alive. It serves until `close()`, also after the pool has
 * stopped. Call it before the run begins: earlier dead letters are only counted.
 *
 * @param watched - what `natsPool`, `openNatsPool`, `serveWorkers`, `workerPool` or `openPool` returned.
 * @param options - where to listen.
 * @returns a promise that resolves when the port is open. It rejects with `OptionError` if an argument is invalid or the
 * port cannot be opened.
 * @example
 * {@includeCode ../../../../docs/snippets/how-to/hosts/board.ts}
 */
export async function serveBoard(
  watched: { readonly status$: Observable<PoolStatus | HostStatus> },
  options: BoardOptions,
): Promise<Board> {
  if (!isObservable(watched?.status$)) throw refusal('watched', watched, 'a pool or a host');
  const { port, address, name } = checkAll(options, RULES);
  const server = createServer();
  const bound = await listen(server, address, port);
  const isLocal = /^(127\.|::1$|::ffff:127\.)/.test(bound.address);
  const history = new BoardHistory();
  // A lasting subscription would make ten statuses a second, and none while a task only grows older.
  const now$ = watched.status$.pipe(take(1));
  const sample = (): void => void now$.subscribe((status) => history.sample(status, performance.now()));
  const timer = setInterval(sample, SAMPLE_MS).unref();
  const stopObserving = (watched as { observe?(observer: Observer): () => void }).observe?.(history.observer);
  sample();

  answerWith(server, async ({ method, url = '', headers }) => {
    if (isLocal && !isLocalName(headers.host, address)) return [403, 'ask for localhost or an IP address\n'];
    if (method !== 'GET' && method !== 'HEAD') return [405, 'the board can only be read\n'];
    const [path] = url.split('?');
    if (path === '/') return [200, boardPage(await firstValueFrom(now$), history, name), 'text/html'];
    if (path !== '/metrics') return [404, 'the board has / and /metrics\n'];
    return [200, prometheusText(await firstValueFrom(now$), name), 'text/plain; version=0.0.4'];
  });
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> =>
    (closed ??= new Promise((resolve) => {
      clearInterval(timer);
      stopObserving?.();
      server.close(() => resolve());
      server.closeAllConnections();
    }));
  return { url: urlOf(bound), close, [Symbol.asyncDispose]: close };
}

async function listen(server: Server, address: string, port: number): Promise<AddressInfo> {
  try {
    await once(server.listen(port, address), 'listening');
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const why = `the board cannot listen on ${address}:${port}: ${code === 'EADDRINUSE' ? 'the port is in use' : message}`;
    const isPort = code === 'EADDRINUSE' || code === 'EACCES';
    throw isPort ? new OptionError('port', port, why) : new OptionError('address', address, why);
  }
  server.unref().on('connection', (socket) => socket.unref());
  // A connection that cannot be accepted must not end the work that is watched.
  server.on('error', () => undefined);
  return server.address() as AddressInfo;
}

function answerWith(server: Server, answer: (request: IncomingMessage) => Promise<Answer>): void {
  const headers = {
    allow: 'GET, HEAD',
    'cache-control': 'no-store',
    'content-security-policy': contentSecurityPolicy(),
    'x-content-type-options': 'nosniff',
  };
  server.on('request', async (request, response) => {
    const [code, body, type = 'text/plain'] = await answer(request).catch(
      (error): Answer => [500, describeThrown(error)],
    );
    response.writeHead(code, { ...headers, 'content-type': `${type}; charset=utf-8` }).end(body);
  });
}

/** Refuses other names, because a web site could point its own at this machine (DNS rebinding). */
function isLocalName(header: string | undefined, address: string): boolean {
  const name = (header ?? address)
    .replace(/:\d+$/, '')
    .replace(/^\[|\]$/g, '')
    .toLowerCase();
  return name === 'localhost' || name === address.toLowerCase() || isIP(name) !== 0;
}

function urlOf({ address, port }: AddressInfo): string {
  if (address === '0.0.0.0' || address === '::') return `http://localhost:${port}/`;
  return `http://${address.includes(':') ? `[${address}]` : address}:${port}/`;
}

const RULES: Rules<Checked<BoardOptions, 'port' | 'address'>> = {
  port: need('a whole number from 0 to 65535', (given) => isWhole(given, 0) && given <= 65_535),
  // With an empty address, Node listens on all.
  address: or(
    need<string>('an IP address or a name of this machine', (given) => typeof given === 'string' && given !== ''),
    '127.0.0.1',
  ),
  name: or(text),
};
