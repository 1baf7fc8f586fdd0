import { DEVELOPMENT } from '#development';
import { expose, mayBePoolThread, whenStartedByPool } from '#worker-platform';
import type { Control } from '../../platform/platform-types.js';
import { isCalledByEntry } from './called-by-entry-file.js';

/** The function that a file calls to take each role. */
const CALLS: Record<keyof Control, string> = { connect: 'exposeSolver', schedule: 'exposeScheduler' };

const ADVICE: Record<keyof Control, string> = {
  connect: 'call exposeSolver in it, or pass it to fromThread',
  schedule: 'call exposeScheduler in it, or pass it to a pool as its worker',
};

interface Role<K extends keyof Control> {
  readonly begin: Control[K];
  /** Whether the thread's entry file made the call, not a file that it imports. */
  readonly isFromEntry: boolean;
}

/** The roles exposed so far: worker, scheduler or both. Each thread is started in one of them. */
const roles: { [K in keyof Control]?: Role<K> } = {};
let isExposed = false;
let hasStarted = false;

/** Throws a `TypeError` if `value` is not a function. It is checked early, while the stack still names the worker file. */
export function requireFunction(call: string, value: unknown): void {
  if (typeof value !== 'function')
    throw new TypeError(`${call}: its first argument must be a function, not ${value === null ? value : typeof value}`);
}

/**
 * Offers a role to the pool that started this thread. It does nothing in a thread that no pool started.
 *
 * A worker file may import other files that make the same call. The call of the thread's entry file takes precedence.
 * If the entry file makes several calls, or none, the last call counts. Calls of imported files are ignored once the thread has begun.
 *
 * @param call - the public function that offers the role; its caller is looked up in the stack
 * @throws Error: the entry file calls it after the thread has begun with the call of an imported file
 */
export function exposeRole<K extends keyof Control>(role: K, begin: Control[K], call: unknown): void {
  if (!mayBePoolThread()) return;
  const isFromEntry = isCalledByEntry(call);
  if (hasStarted) {
    if (isFromEntry)
      throw new Error(`${CALLS[role]} was called too late: call it before anything is awaited, and await in setup`);
    return;
  }
  if (!isFromEntry && roles[role]?.isFromEntry) return;
  const entry: Role<K> = { begin, isFromEntry };
  Object.assign(roles, { [role]: entry });
  whenStartedByPool(exposeControl, isFromEntry);
}

/** Exposes the control module, once: threads.js accepts only one per thread. */
function exposeControl(): void {
  if (isExposed) return;
  isExposed = true;
  expose({
    connect: (channel, workerInit) => requireRole('connect')(channel, workerInit),
    schedule: (channel, data, reportsCloneLoss) => requireRole('schedule')(channel, data, reportsCloneLoss),
  });
}

function requireRole<K extends keyof Control>(role: K): Control[K] {
  const found = roles[role];
  if (found) {
    hasStarted = true;
    return found.begin;
  }
  const other = role === 'connect' ? 'schedule' : 'connect';
  throw new Error(`its file calls ${CALLS[other]}, not ${CALLS[role]}${DEVELOPMENT ? `: ${ADVICE[role]}` : ''}`);
}
