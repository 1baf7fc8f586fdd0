// How `rearguard run` responds to signals: it drains its pool, or suspends its workers.

import { noop } from 'rxjs';
import { lagCompensatedClock } from '../../../base/platform/clocks.js';
import { ERASE_BELOW, liveDisplays } from '../../../base/platform/node/live-display.js';
import { PoolClosedError } from '../../../errors.js';
import { MAX_DELAY_MS } from '../../../utils/timers.js';
import { tryOr } from '../../../utils/try-or.js';
import { drainOnSignals, isPresent, type PoolStatus } from '../../pool-api.js';
import { SIGNALS } from '../exit-codes.js';

/** Drains the pool on a signal that ends the command, and suspends its workers on Ctrl-Z. */
export function handleSignals(pool: Parameters<typeof drainOnSignals>[0], screen: NodeJS.WriteStream): void {
  // After a signal, the running tasks may take as long as they need. A second signal stops them.
  drainOnSignals(pool, { timeout: MAX_DELAY_MS, signals: SIGNALS });
  suspendWithWorkers(pool, screen);
}

/** Whether an error says that the pool was stopped: gracefully, or at once by a second signal. */
export const isInterrupt = (error: unknown): boolean =>
  error instanceof PoolClosedError || (error as Error).name === 'AbortError';

/**
 * Stops and continues the workers and their subprocesses together with the command. Ctrl-Z does not reach worker
 * processes, because each has its own process group.
 */
function suspendWithWorkers(pool: { readonly status: PoolStatus }, screen: NodeJS.WriteStream): void {
  process.once('SIGTSTP', () => {
    // A negative pid addresses a process group. Threads have no pid, and stop with the command.
    const groups = pool.status.workers.filter(isPresent).flatMap(({ pid }) => (pid ? [-pid] : []));
    // A worker may have just exited, which makes `kill` throw.
    for (const group of groups) tryOr(() => process.kill(group, 'SIGSTOP'));
    // Remove the progress display, because the shell is about to print its prompt there.
    if (liveDisplays().size > 0) screen.write(ERASE_BELOW);
    // The clock detects a pause by how late its timers fire. This 1 ms timer has no work to do: it only makes the clock
    // measure the coming pause, and exclude it from timeouts.
    lagCompensatedClock.schedule(noop, 1);
    // `once` has removed this listener, so the signal now suspends the command. The call returns when it is continued.
    process.kill(process.pid, 'SIGTSTP');
    // Listen for the next Ctrl-Z.
    suspendWithWorkers(pool, screen);
    for (const group of groups) tryOr(() => process.kill(group, 'SIGCONT'));
  });
}
