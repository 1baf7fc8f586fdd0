import process from 'node:process';
import type { WorkerPool } from '../../../pool/extension.js';
import { unstoredNatsPool } from '../../nats/nats-pool.js';
import type { NatsPoolOptions } from '../../nats/options/nats-options.js';
import { connectionOptions } from '../host/connection-options.js';
import type { Hosts } from './run-arguments.js';

/**
 * Makes the pool of `rearguard run --nats`. It stores no run on the server, because standard input cannot be read a
 * second time: `--journal` lets a run go on, as on one machine.
 */
export function poolOnHosts({ servers, name, login, on, version }: Hosts, options: object): WorkerPool<unknown> {
  // The options of workers are among them, with no value.
  const given = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
  const connection = connectionOptions(servers, login, process.env);
  return unstoredNatsPool({ ...given, connection, name, on, version } as NatsPoolOptions<unknown, unknown>);
}
