import type { PoolOptions, Rate, SolveOptions } from '../../../base/contract/pool-options.js';
import type { FileJournalOptions } from '../../journal/file-journal.js';
import {
  duration,
  fileUrl,
  type Given,
  type ListenAddress,
  listenAddress,
  oneOf,
  parseCommandLine,
  UNITS,
  UsageError,
  wholeNumber,
  windowOf,
} from '../command-line.js';
import { CONNECTION_FLAGS, type ConnectionFlags } from '../host/connection-flags.js';

export const RUN_HELP = `rearguard run WORKER [FILE…]  solves each line of FILE or of standard input
rearguard run --nats URL --name NAME [--on LABEL] [FILE…]  the same, on hosts
  --lines           tasks and text results are plain lines instead of JSON
  --outcomes        print each task with its result or error, not only results
  --ordered         print the results in the order of the tasks
  --dead FILE       write the tasks that failed, and their errors, to FILE
  --solver NAME     which solver, if WORKER calls exposeSolvers
  --window N[,TIME] a batch solver gets N tasks, or those that came in TIME
  --size N          number of workers           (default: number of processors)
  --concurrency N   tasks that a worker runs at the same time       (default 1)
  --isolation KIND  workers are threads or processes: thread, process
  --recycle N       replace each worker after N tasks
  --retry N         attempts of a task that fails                   (default 1)
  --timeout TIME    longest time of an attempt: 500ms, 10s, 5m
  --rate N/UNIT     begin at most so many attempts: 100/s, 20/m
  --key FIELD       tasks with the same value in FIELD run one after the other
  --priority FIELD  tasks with a higher number in FIELD run first
  --journal FILE    keep all outcomes in FILE, so that a killed run can go on
  --resume          continue the journal (--retry-failed: also redo failures)
  --id FIELD        names a task in the journal (--repeated-ids error or skip)
  --progress WHEN   auto, always, never (--board :PORT: as a page with /metrics)
  --report FILE     write a page about the run (--trace FILE: for Perfetto)
Exit code: 0 all done, 1 some tasks failed, 2 wrong usage, 130 interrupted.`;

const OPTIONS = {
  lines: { type: 'boolean' },
  outcomes: { type: 'boolean' },
  ordered: { type: 'boolean' },
  dead: { type: 'string' },
  solver: { type: 'string' },
  window: { type: 'string' },
  size: { type: 'string' },
  concurrency: { type: 'string' },
  isolation: { type: 'string' },
  recycle: { type: 'string' },
  retry: { type: 'string' },
  timeout: { type: 'string' },
  rate: { type: 'string' },
  key: { type: 'string' },
  priority: { type: 'string' },
  journal: { type: 'string' },
  resume: { type: 'boolean' },
  'retry-failed': { type: 'boolean' },
  id: { type: 'string' },
  'repeated-ids': { type: 'string' },
  progress: { type: 'string' },
  report: { type: 'string' },
  trace: { type: 'string' },
  board: { type: 'string' },
  nats: { type: 'string' },
  name: { type: 'string' },
  on: { type: 'string' },
  ...CONNECTION_FLAGS,
  help: { type: 'boolean', short: 'h' },
} as const;

/** What is set where the workers are. */
const OF_HOSTS = ['size', 'concurrency', 'isolation', 'recycle'] as const;

/** The hosts of a pool, and how to reach them. */
export interface Hosts {
  readonly servers: string;
  readonly name: string;
  /** The label that a host must have. */
  readonly on: string | undefined;
  readonly login: ConnectionFlags;
}

/** What `rearguard run` has to do. */
export interface RunArguments {
  /** Who solves the tasks: a worker file on this machine, or hosts. */
  readonly worker: URL | Hosts;
  /** Files with tasks; `-` is standard input. */
  readonly files: readonly string[];
  /** Whether tasks are lines of text instead of JSON, and results that are text are printed as they are. */
  readonly lines: boolean;
  readonly outcomes: boolean;
  readonly key: string | undefined;
  readonly priority: string | undefined;
  /** The field that names a task in the journal. */
  readonly id: string | undefined;
  readonly journal: ({ readonly file: string; readonly resume: boolean } & FileJournalOptions) | undefined;
  readonly dead: string | undefined;
  readonly progress: 'auto' | 'always' | 'never';
  readonly report: string | undefined;
  readonly trace: string | undefined;
  readonly board: ListenAddress | undefined;
  readonly options: PoolOptions & Pick<SolveOptions<unknown, unknown>, 'solver' | 'ordered' | 'retry' | 'timeout'>;
}

/**
 * Converts the command line. Returns undefined for `--help`.
 *
 * @throws UsageError: an argument is missing, unknown or wrong.
 */
export function readRunArguments(args: readonly string[]): RunArguments | undefined {
  const { given, others } = parseCommandLine(args, OPTIONS, true);
  if (given.help) return undefined;
  const worker = given.nats === undefined ? workerOf(given, others[0]) : hostsOf(given, given.nats, others[0]);
  const files = others.slice(worker instanceof URL ? 1 : 0);
  if (given.lines && (given.key ?? given.priority ?? given.id) !== undefined) {
    throw new UsageError('--key, --priority and --id name fields of JSON tasks: they cannot be used with --lines');
  }
  return {
    worker,
    files: files.length > 0 ? files : ['-'],
    lines: given.lines ?? false,
    outcomes: given.outcomes ?? false,
    key: given.key,
    priority: given.priority,
    id: given.id,
    journal: journalOf(given),
    dead: given.dead,
    progress: oneOf('progress', given.progress, ['auto', 'always', 'never']) ?? 'auto',
    report: given.report,
    trace: given.trace,
    board: listenAddress('board', given.board),
    options: poolOptions(given),
  };
}

function workerOf(given: Given<typeof OPTIONS>, file: string | undefined): URL {
  const useless = ['name', 'on', ...Object.keys(CONNECTION_FLAGS)].find((option) => option in given);
  if (useless) throw new UsageError(`--${useless} needs --nats URL`);
  if (file === undefined) throw new UsageError('WORKER is missing: the file that solves the tasks');
  return fileUrl(file);
}

function hostsOf(given: Given<typeof OPTIONS>, servers: string, first = ''): Hosts {
  const { name } = given;
  if (/\.[cm]?[jt]s$/.test(first)) {
    const named = `--name ${name ?? 'NAME'}`;
    throw new UsageError(
      `with --nats, the hosts have the worker file: start rearguard host ${named} --worker ${first}, and give only ${named} here`,
    );
  }
  const misplaced = OF_HOSTS.find((option) => option in given);
  if (misplaced) throw new UsageError(`with --nats, each host sets --${misplaced}: give it to rearguard host`);
  if (name === undefined) throw new UsageError('--nats needs --name NAME: the name that rearguard host was given');
  return { servers, name, on: given.on, login: given };
}

function journalOf(given: Given<typeof OPTIONS>): RunArguments['journal'] {
  const { journal: file, resume = false, 'retry-failed': retryFailed = false } = given;
  const repeatedIds = oneOf('repeated-ids', given['repeated-ids'], ['error', 'skip']);
  if (file !== undefined) return { file, resume: resume || retryFailed, retryFailed, repeatedIds };
  const useless = (['resume', 'retry-failed', 'id', 'repeated-ids'] as const).find(
    (option) => given[option] !== undefined,
  );
  if (useless) throw new UsageError(`--${useless} needs --journal FILE`);
  return undefined;
}

function poolOptions(given: Given<typeof OPTIONS>): RunArguments['options'] {
  const recycle = wholeNumber('recycle', given.recycle, 1);
  const retry = wholeNumber('retry', given.retry, 1);
  return {
    solver: given.solver,
    ordered: given.ordered,
    size: wholeNumber('size', given.size, 1),
    concurrency: wholeNumber('concurrency', given.concurrency, 1),
    isolation: oneOf('isolation', given.isolation, ['thread', 'process']),
    recycle: recycle === undefined ? undefined : { afterTasks: recycle },
    retry: retry === undefined ? undefined : { attempts: retry },
    timeout: duration('timeout', given.timeout),
    window: windowOf(given.window),
    rate: rateOf(given.rate),
  };
}

function rateOf(text: string | undefined): Rate | undefined {
  if (text === undefined) return undefined;
  const [, limit, unit] = /^(\d+)\/(s|m|h)$/.exec(text) ?? [];
  if (unit !== undefined && Number(limit) > 0) return { limit: Number(limit), perMs: UNITS[unit] as number };
  throw new UsageError(`--rate must be a number per s, m or h, such as 100/s: got ${JSON.stringify(text)}`);
}
