// Ctrl-Z does not reach worker processes, because each has its own process group.

import { lagCompensatedClock } from '../../platform/clocks.js';
import { ERASE_BELOW, liveDisplays } from '../../platform/node/live-display.js';
import { tryOr } from '../../try-or.js';
import { isPresent, type PoolStatus } from '../pool-api.js';

/** Stops and continues the workers and their subprocesses together with the command. */
export function suspendWithWorkers(pool: { readonly status: PoolStatus }, screen: NodeJS.WriteStream): void {
  process.once('SIGTSTP', () => {
    // A negative pid addresses a process group. Threads have no pid, and stop with the command.
    const groups = pool.status.workers.filter(isPresent).flatMap(({ pid }) => (pid ? [-pid] : []));
    // A worker may have just exited, which makes `kill` throw.
    for (const group of groups) tryOr(() => process.kill(group, 'SIGSTOP'));
    // Remove the progress display, because the shell is about to print its prompt there.
    if (liveDisplays().size > 0) screen.write(ERASE_BELOW);
    // The clock detects a pause by how late its timers fire. This 1 ms timer has no work to do: it only makes the clock
    // measure the coming pause, and exclude it from timeouts.
    lagCompensatedClock.schedule(() => undefined, 1);
    // `once` has removed this listener, so the signal now suspends the command. The call returns when it is continued.
    process.kill(process.pid, 'SIGTSTP');
    // Listen for the next Ctrl-Z.
    suspendWithWorkers(pool, screen);
    for (const group of groups) tryOr(() => process.kill(group, 'SIGCONT'));
  });
}
