import process from 'node:process';
import { distinctUntilChanged, EMPTY, map, switchMap, timer } from 'rxjs';
import type { WorkerPool } from '../../../pool/extension.js';
import { isPresent } from '../../monitor/terminal/progress-lines.js';
import { unstoredNatsPool } from '../../nats/nats-pool.js';
import type { NatsPoolOptions } from '../../nats/options/nats-options.js';
import { connectionOptions } from '../host/connection-options.js';
import type { Hosts } from './run-arguments.js';
import type { RunScreen } from './run-screen.js';

/** A host that waits has answered long before. */
const LONELY_MS = 2_000;

/**
 * Makes the pool of `rearguard run --nats`. It stores nothing on the server, because standard input cannot be read a
 * second time: `--journal` lets a run go on, as on one machine.
 */
export function poolOnHosts(
  { servers, name, login, on }: Hosts,
  options: object,
  screen: RunScreen,
): WorkerPool<unknown> {
  // The options of workers are among them, with no value.
  const given = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
  const connection = connectionOptions(servers, login, process.env);
  const pool$ = unstoredNatsPool({ ...given, connection, name, on } as NatsPoolOptions<unknown, unknown>);
  const wanted = `rearguard host --name ${name} --worker FILE${on === undefined ? '' : ` --labels ${on}`}`;
  pool$.status$
    .pipe(
      map(
        ({ queued, workers }) =>
          queued > 0 && !workers.some((one) => isPresent(one) && (on === undefined || one.host?.labels.includes(on))),
      ),
      distinctUntilChanged(),
      switchMap((isLonely) => (isLonely ? timer(LONELY_MS) : EMPTY)),
    )
    .subscribe(() => screen.messages.line(`rearguard run: waits for the server or for a host: ${wanted}`));
  return pool$;
}
