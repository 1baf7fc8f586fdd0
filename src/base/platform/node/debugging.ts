// Lets workers be debugged: timeouts wait for a worker that may be at a breakpoint, and each worker process gets an
// inspector port of its own.

import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { tryOr } from '../../../utils/try-or.js';
import type { WorkerEnvironment } from './environment.js';
import { type Flag, nameOf, parseFlags, toFlags } from './flags.js';
import { isNode } from './runtime.js';
import { warnOnce } from './warnings.js';

const FORCED_WARNING =
  'A worker did not respond when it was asked to stop or to cancel a task, perhaps because it was paused at a ' +
  'breakpoint. The pool has terminated it. To keep it alive while you debug, use exposeSolver() in the worker ' +
  'file, and raise the pool options stopTimeout and gracePeriod.';

/** How a pool treats workers that may be paused at a breakpoint. */
export const debugging = {
  /**
   * Called when a timeout has expired. Warns if a debugger may be the reason, and returns whether the timeout is
   * extended. It never is in production, where a debugger may be attached to investigate a hang.
   */
  tryExtend(limit: 'startTimeout' | 'timeout'): boolean {
    // With --inspect-brk or --inspect-wait, a worker process does not start until a debugger attaches.
    const isAwaited = limit === 'startTimeout' && [...takenPorts].some(({ waits }) => waits);
    if (!isAwaited && !isDebugged()) return false;
    const isExtended = isDevelopment();
    const what = isExtended
      ? 'The pool keeps waiting, because NODE_ENV is not production. Resume the worker in your debugger'
      : 'The pool treats that as a failure, because NODE_ENV is production. To make it wait, unset NODE_ENV';
    warnOnce(
      'REARGUARD_TIMEOUT_WHILE_DEBUGGING',
      () => `A worker has exceeded its ${limit}, perhaps because it is paused at a breakpoint. ${what}.`,
      limit,
    );
    return isExtended;
  },
  /** Called when an unresponsive worker is terminated. */
  warnOfForce(): void {
    if (isDebugged()) warnOnce('REARGUARD_TERMINATED_WHILE_DEBUGGING', () => FORCED_WARNING);
  },
};

/**
 * Whether `NODE_ENV` is not `production`. If the process may not read it, as in Deno without `--allow-env`, it counts
 * as not set.
 */
export const isDevelopment = (): boolean => tryOr(() => process.env.NODE_ENV) !== 'production';

const TEST_VARIABLES = ['VITEST', 'JEST_WORKER_ID', 'NODE_TEST_WORKER_ID'];

/** Whether the environment names a test runner. AVA and Bun set only `NODE_ENV`, and Mocha sets nothing. */
export const isTestRun = (): boolean | undefined =>
  tryOr(() => process.env.NODE_ENV === 'test' || TEST_VARIABLES.some((name) => process.env[name]));

/** The inspector flags of a worker process. */
export interface DebugPort {
  readonly port: number;
  readonly flags: readonly Flag[];
  /**
   * Whether the preload script must wait for the debugger. Node's own wait happens before the preload, so the worker
   * would outlive a killed pool.
   */
  readonly waits: boolean;
  /** Set it when the process has started. */
  pid?: number | undefined;
  /** Call it when the process has ended. */
  release(): void;
}

const takenPorts = new Set<DebugPort>();

/**
 * Returns the inspector flags for a worker process, with a unique port. As in `node:cluster`, the ports follow that of
 * this process. A replacement gets the port of the worker that has ended.
 */
export function takeDebugPort({ flags, env }: Pick<WorkerEnvironment, 'flags' | 'env'>): DebugPort | undefined {
  if (!isNode()) return undefined;
  // Collect the inspector flags of this process, then those of the worker. The last port among them counts.
  const own = [...parseFlags(process.env.NODE_OPTIONS), ...toFlags(process.execArgv)].filter(isForInspector);
  const all = [...own, ...[...parseFlags(env.NODE_OPTIONS), ...flags].filter(isForInspector)];
  // Without a flag, VS Code may skip a process whose entry is in `node_modules`, as the loader is.
  if (portOf(all) === undefined && env.VSCODE_INSPECTOR_OPTIONS && ownInspectorUrl()) all.push(['--inspect=0']);
  let port = portOf(all);
  if (port === undefined) return undefined;
  const used = [portOf(own), ...[...takenPorts].map((other) => other.port)];
  // Take the next port that neither this process nor a worker uses. Port 0 stays, because it lets the system choose.
  while (port > 0 && used.includes(port)) port = (port + 1) % 2 ** 16;
  const waiting = all.map(nameOf).filter((name) => /-(brk|wait)$/.test(name));
  // The preload of VS Code waits by itself.
  const waits = waiting.length > 0 && !env.VSCODE_INSPECTOR_OPTIONS;
  // Turn off Node's own wait with `--no-` flags. If our preload waits instead, it also opens the inspector itself.
  const off = [...waiting, ...(waits ? ['--inspect'] : [])].map((name) => name.replace('--', '--no-'));
  const entry: DebugPort = {
    port,
    flags: [...all, ...toFlags([...off, `--inspect-port=${port}`])],
    waits,
    release: () => void takenPorts.delete(entry),
  };
  takenPorts.add(entry);
  return entry;
}

// The states of a socket in Linux's tables.
const ESTABLISHED = '01';
const LISTENING = '0A';

/**
 * Whether a process has a connection on a port on which it listens. Port 0 stands for any. Only Linux exposes this: see
 * https://docs.kernel.org/networking/proc_net_tcp.html. Elsewhere it returns true.
 */
export function hasClient(pid: number, port: number): boolean {
  const tables = ['tcp', 'tcp6'].map((name) => tryOr(() => readFileSync(`/proc/net/${name}`, 'latin1')));
  if (!tables[0]) return true;
  const folder = `/proc/${pid}/fd`;
  const files = new Set(tryOr(() => readdirSync(folder))?.map((fd) => tryOr(() => readlinkSync(`${folder}/${fd}`))));
  const rows = tables.flatMap((table) => table?.split('\n') ?? []).map((line) => line.trim().split(/ +/));
  // A row has the local `address:port` in hexadecimal at index 1, the state at 3, and the socket's inode at 9. The
  // tables also list the sockets of other processes, so only those among this one's open files count.
  const portsIn = (state: string): number[] =>
    rows
      .filter((row) => row[3] === state && files.has(`socket:[${row[9]}]`))
      .map(([, address = '']) => Number.parseInt(address.slice(-4), 16));
  const listening = port ? [port] : portsIn(LISTENING);
  return portsIn(ESTABLISHED).some((each) => listening.includes(each));
}

/** Node does not report whether a worker is paused, so any attached debugger counts. */
function isDebugged(): boolean {
  const url = ownInspectorUrl();
  if (url && hasClient(process.pid, Number(/:(\d+)\//.exec(url)?.[1]))) return true;
  return [...takenPorts].some(({ pid, port }) => pid && hasClient(pid, port));
}

const ownInspectorUrl = (): string | undefined =>
  isNode() ? tryOr(() => process.getBuiltinModule('node:inspector').url()) : undefined;

const OPENS_INSPECTOR = /^--inspect(-brk|-wait)?$/;
const isForInspector = (flag: Flag): boolean => OPENS_INSPECTOR.test(nameOf(flag)) || nameOf(flag) === '--inspect-port';

const DEFAULT_PORT = 9229;

/** Returns the inspector port that the flags open, if any. */
function portOf(flags: readonly Flag[]): number | undefined {
  if (!flags.some((flag) => OPENS_INSPECTOR.test(nameOf(flag)))) return undefined;
  const ports = flags.flatMap((flag) => /[=:](\d+)$/.exec(flag.join('='))?.[1] ?? []);
  return Number(ports.at(-1) ?? DEFAULT_PORT);
}
