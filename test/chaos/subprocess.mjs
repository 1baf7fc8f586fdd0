import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const CHILD = fileURLToPath(new URL('./child.mjs', import.meta.url));
/** If a process stays silent for this long after its own watchdog was due, its main thread is blocked. */
const SILENT_MS = 10_000;
/** Time that the process has to end by itself after its report. */
const EXIT_TIMEOUT_MS = 5_000;

/**
 * Runs a plan in a separate process. This also detects a pool that crashes its process, blocks its main thread, or keeps
 * the process alive.
 *
 * @param {object} plan
 * @param {{ stallMs?: number, progress?: (status: object, recorded: number) => void }} [options]
 * @returns {Promise<import('./run.mjs').Report>}
 */
export function runInSubprocess(plan, { stallMs = 30_000, progress } = {}) {
  return new Promise((resolve) => {
    // The faults injected into a long-lived pool are expected to cause warnings.
    const execArgv = plan.longLived ? ['--no-warnings'] : [];
    const child = fork(CHILD, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'], execArgv });
    let report;
    let reason;
    let timer;
    const limit = (ms, what) => {
      clearTimeout(timer);
      timer = setTimeout(() => {
        reason = what;
        child.kill('SIGKILL');
      }, ms);
    };
    let last = { status: { pulled: 0, enqueued: 0, lostWorkers: 0, retried: 0 }, recorded: 0 };
    const silent = () => limit(stallMs + SILENT_MS, 'the process is unresponsive: its main thread is blocked');
    silent();
    child.on('message', (message) => {
      if (message.report) {
        report = message.report;
        limit(EXIT_TIMEOUT_MS, 'the process did not exit after the pool was closed');
      } else {
        last = message;
        progress?.(message.status, message.recorded);
        silent();
      }
    });
    child.on('close', (code, signal) => {
      clearTimeout(timer);
      const unnamed = { violations: [], stalled: undefined, tally: {}, begun: {}, status: last.status, ms: 0 };
      const { violations, ...rest } = report ?? unnamed;
      if (code === 0 && report) return resolve(report);
      const what = reason ?? `the process ended with ${signal ?? `code ${code}`}`;
      // A stalled pool was terminated midway, so it does not matter how its process ended.
      resolve({ ...rest, violations: rest.stalled ? violations : [...violations, what] });
    });
    child.send({ plan, stallMs });
  });
}
