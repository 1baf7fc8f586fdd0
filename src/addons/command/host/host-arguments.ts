import type { ServeWorkersOptions } from '../../nats/options/nats-options.js';
import {
  fileUrl,
  type ListenAddress,
  listenAddress,
  oneOf,
  parseCommandLine,
  UsageError,
  wholeNumber,
} from '../command-line.js';
import { CONNECTION_FLAGS } from './connection-flags.js';
import { connectionOptions } from './connection-options.js';

const OPTIONS = {
  name: { type: 'string' },
  worker: { type: 'string' },
  connection: { type: 'string' },
  // What `rearguard run` calls the connection.
  nats: { type: 'string' },
  run: { type: 'string' },
  host: { type: 'string' },
  labels: { type: 'string' },
  size: { type: 'string' },
  concurrency: { type: 'string' },
  slots: { type: 'string' },
  recycle: { type: 'string' },
  'max-heap': { type: 'string' },
  isolation: { type: 'string' },
  'setup-data': { type: 'string' },
  logs: { type: 'string' },
  board: { type: 'string' },
  ...CONNECTION_FLAGS,
} as const;

/** What is set where the tasks come from. */
const OF_CONTROLLERS = /^--(window|solver|retry|timeout|rate|key|priority|ordered|journal)(?==|$)/;

/** What `rearguard host` has to do. */
export type HostArguments = ServeWorkersOptions & { readonly worker: URL; readonly board: ListenAddress | undefined };

/**
 * Converts the command line into options. `--help` and `--version` were answered before.
 *
 * @throws UsageError: an argument is missing, unknown or wrong.
 */
export function readArguments(args: readonly string[], env: NodeJS.ProcessEnv): HostArguments {
  const [misplaced] = args.flatMap((arg) => OF_CONTROLLERS.exec(arg) ?? []);
  if (misplaced)
    throw new UsageError(`the controller sets ${misplaced}: give it to rearguard run --nats, or to natsPool`);
  const { given } = parseCommandLine(args, OPTIONS, false);
  if (given.name === undefined) throw new UsageError('--name is missing');
  if (given.worker === undefined) throw new UsageError('--worker is missing');
  const number = (option: keyof typeof OPTIONS): number | undefined => wholeNumber(option, given[option], 1);
  const [heap, recycle] = [number('max-heap'), number('recycle')];
  return {
    name: given.name,
    worker: fileUrl(given.worker),
    connection: connectionOptions(given.connection ?? given.nats ?? 'nats://127.0.0.1:4222', given, env),
    run: given.run,
    host: given.host,
    labels: given.labels ? given.labels.split(',').map((label) => label.trim()) : undefined,
    size: number('size'),
    concurrency: number('concurrency'),
    slots: number('slots'),
    recycle: recycle === undefined ? undefined : { afterTasks: recycle },
    resourceLimits: heap === undefined ? undefined : { maxOldGenerationSizeMb: heap },
    isolation: oneOf('isolation', given.isolation, ['thread', 'process']),
    setupData: parseSetupData(given['setup-data']),
    logs: oneOf('logs', given.logs, ['inherit', 'capture', 'ignore']),
    board: listenAddress('board', given.board),
  };
}

function parseSetupData(text: string | undefined): unknown {
  if (text === undefined) return undefined;
  try {
    return JSON.parse(text);
  } catch {
    throw new UsageError(`--setup-data must be JSON: got ${JSON.stringify(text)}`);
  }
}
