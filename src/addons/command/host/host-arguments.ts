import type { ServeWorkersOptions } from '../../nats/options/nats-options.js';
import {
  asText,
  fileUrl,
  json,
  type ListenAddress,
  listenAddress,
  oneOf,
  UsageError,
  wholeNumber,
} from '../command-line.js';
import { flag, helpOf, parseCommandLine } from '../flags.js';
import { CONNECTION_FLAGS, type ConnectionFlags } from './connection-flags.js';
import { WORKER_FLAGS } from './worker-flags.js';

const DEFAULT_SERVER = 'nats://127.0.0.1:4222';

const FLAGS = {
  name: flag(asText),
  worker: flag(asText),
  connection: flag(asText, 'URL,…', `NATS servers (default ${DEFAULT_SERVER})`),
  // What `rearguard run` calls the connection.
  nats: flag(asText),
  host: flag(asText, 'NAME', 'name of this host (default: machine and process id)'),
  labels: flag(asText, 'LABEL,…', 'also take the tasks that ask for one of these labels'),
  'worker-version': flag(asText, 'V', 'version of the worker (default: a hash of its files)'),
  run: flag(asText, 'RUN', 'serve only this run of natsPool, and leave when it ends'),
  size: WORKER_FLAGS.size,
  concurrency: WORKER_FLAGS.concurrency,
  slots: flag(wholeNumber, 'N', 'tasks at the same time (default size × concurrency)'),
  isolation: WORKER_FLAGS.isolation,
  recycle: WORKER_FLAGS.recycle,
  spread: WORKER_FLAGS.spread,
  'max-heap': flag(wholeNumber, 'MB', 'maximum heap size of a worker'),
  'setup-data': flag(json, 'JSON', 'data for the setup hook of each worker'),
  logs: flag(oneOf('inherit', 'capture', 'ignore'), 'HOW', 'inherit (default), capture (controllers too), ignore'),
  board: flag(listenAddress, ':PORT', 'serve a page and /metrics; to the network: 0.0.0.0:PORT'),
};

export const HOST_HELP: string = `rearguard host --name NAME --worker FILE  solves the tasks of the pool NAME
${helpOf(FLAGS, 22)}
To log in, here and in rearguard run --nats:
${helpOf(CONNECTION_FLAGS, 22)}
After SIGTERM or SIGINT it finishes its tasks. A second signal gives them back.
Exit code: 0 left in order, 1 failed, 2 wrong usage.`;

/** What is set where the tasks come from. */
const OF_CONTROLLERS = /^--(window|solver|retry|timeout|rate|key|priority|ordered|journal)(?==|$)/;

/** What `rearguard host` has to do. */
export type HostArguments = ServeWorkersOptions & { readonly worker: URL; readonly board: ListenAddress | undefined };

/**
 * Converts the command line into options. `--help` and `--version` were answered before.
 *
 * @param connection - makes the options of the client. This file loads no client, so that the help needs none.
 * @throws UsageError: an argument is missing, unknown or wrong.
 */
export function readArguments(
  args: readonly string[],
  connection: (servers: string, login: ConnectionFlags) => HostArguments['connection'],
): HostArguments {
  const [misplaced] = args.flatMap((arg) => OF_CONTROLLERS.exec(arg) ?? []);
  if (misplaced)
    throw new UsageError(`the controller sets ${misplaced}: give it to rearguard run --nats, or to natsPool`);
  const { given } = parseCommandLine(args, { ...FLAGS, ...CONNECTION_FLAGS }, false);
  if (given.name === undefined) throw new UsageError('--name is missing');
  if (given.worker === undefined) throw new UsageError('--worker is missing');
  const { 'max-heap': heap, recycle } = given;
  return {
    name: given.name,
    worker: fileUrl(given.worker),
    connection: connection(given.connection ?? given.nats ?? DEFAULT_SERVER, given),
    run: given.run,
    host: given.host,
    version: given['worker-version'],
    labels: given.labels ? given.labels.split(',').map((label) => label.trim()) : undefined,
    size: given.size,
    concurrency: given.concurrency,
    slots: given.slots,
    recycle,
    resourceLimits: heap === undefined ? undefined : { maxOldGenerationSizeMb: heap },
    isolation: given.isolation,
    spread: given.spread,
    setupData: given['setup-data'],
    logs: given.logs,
    board: given.board,
  };
}
