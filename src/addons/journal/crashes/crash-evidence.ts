/*
 * A process that crashes cannot record the cause. To distinguish a poison task, which crashes the process, from an
 * external `kill -9`, consecutive runs delay the start of the task and check whether the crash is delayed with it.
 *
 *   1. A run crashes. Normal runs record nothing, so crash detection adds no overhead to them.
 *   2. The next run records how many of its first tasks are in flight, and crashes too.
 *   3. The next run executes that many tasks one at a time. The one that is running at the crash is the suspect.
 *   4. Each further run is a trial. It waits twice as long as the previous one lasted, then runs the suspect alone.
 *
 * As the waits grow, an external kill soon falls into one of them, which clears the suspect.
 */

/** Interval of the heartbeat that records that the process is alive during a trial, in ms. */
export const HEARTBEAT_MS = 5;
const MIN_WAIT_MS = 1_000;
/**
 * A suspect is confirmed as a poison task once its trials are this unlikely to have been ended by an external kill. Each false alarm
 * tightens the threshold, so that the total error rate stays small for any number of suspects.
 */
const FALSE_POSITIVE_RATE = 1e-4;
/** Maximum number of runs that skip crash detection after a false alarm, so that a frequently killed job stays fast. */
const MAX_COOLDOWN_RUNS = 8;

/**
 * A task that was running alone when the process died. It is tested in _trials_: runs in which it starts alone after a
 * delay, to see whether the crash follows the task.
 */
export interface Suspect {
  readonly name: string;
  /** Number of times that the process died while it was running. */
  readonly crashes: number;
  /** How long the task ran in its last trial, and how long that trial lasted with its wait, in ms. 0 before the first. */
  readonly runTime: number;
  readonly trialMs: number;
  /** The probability that external kills would explain all of its trials. */
  readonly probability: number;
}

/** The crash detection state that a run saves for the next one. */
export interface Evidence {
  /** The tasks that kill the process, and how often each did. They are kept for runs that retry failed tasks. */
  readonly poisonTasks: Readonly<Record<string, number>>;
  /** Number of suspects that were cleared. */
  readonly falseAlarms: number;
  /** Number of upcoming runs that skip crash detection. */
  readonly cooldownRuns: number;
  /** Number of watched tasks in flight, and number of tasks still to run at reduced concurrency. */
  readonly open: number;
  readonly throttledTasks: number;
  /** When the first watched task was dispatched, in ms since the epoch. */
  readonly startedAt?: number | undefined;
  readonly suspect?: Suspect | undefined;
  /** The name of the task that runs alone. */
  readonly alone?: string | undefined;
  /** When the wait of a trial began, and when the last task was dispatched, in ms on the heartbeat clock. */
  readonly trialAt?: number | undefined;
  readonly leasedAt?: number | undefined;
}

export const NO_EVIDENCE: Evidence = { poisonTasks: {}, falseAlarms: 0, cooldownRuns: 0, open: 0, throttledTasks: 0 };

/** Computes the initial state of a run from the saved state and the last heartbeat of the crashed run. */
export function afterCrash(last: Evidence, heartbeatAt: number): Evidence {
  const {
    alone,
    trialAt,
    leasedAt = 0,
    poisonTasks,
    falseAlarms,
    cooldownRuns,
    open,
    throttledTasks,
    startedAt,
  } = last;
  if (cooldownRuns > 0) return { ...NO_EVIDENCE, poisonTasks, falseAlarms, cooldownRuns: cooldownRuns - 1 };
  // No task was running.
  if (trialAt !== undefined && alone === undefined) return falseAlarm(last);
  const next = {
    poisonTasks,
    falseAlarms,
    cooldownRuns,
    open,
    throttledTasks: Math.max(open, throttledTasks),
    startedAt,
  };
  const { suspect } = last;
  if (alone === undefined) return { ...next, suspect };
  if (alone !== suspect?.name) {
    const fresh = { name: alone, crashes: 1, runTime: 0, trialMs: 0, probability: 1 };
    return { ...next, falseAlarms: falseAlarms + (suspect ? 1 : 0), suspect: fresh };
  }
  const crashes = suspect.crashes + 1;
  // Without heartbeats, the time of the crash is unknown.
  if (trialAt === undefined || !(heartbeatAt > trialAt)) return { ...next, suspect: { ...suspect, crashes } };
  const runTime = Math.max(0, heartbeatAt - leasedAt);
  const trialMs = leasedAt + runTime - trialAt;
  // The probability that a kill at a random time would match the previous trial's run time this closely.
  const fit = Math.min(1, (2 * Math.abs(runTime - suspect.runTime) + HEARTBEAT_MS) / trialMs);
  const probability = suspect.probability * fit;
  if (probability <= FALSE_POSITIVE_RATE / (1 + falseAlarms) ** 2)
    return { ...next, poisonTasks: { ...poisonTasks, [alone]: crashes } };
  return { ...next, suspect: { name: alone, crashes, runTime, trialMs, probability } };
}

/** Clears the suspect, because something else killed the process. */
export const falseAlarm = ({ poisonTasks, falseAlarms }: Evidence): Evidence => ({
  ...NO_EVIDENCE,
  poisonTasks,
  falseAlarms: falseAlarms + 1,
  cooldownRuns: Math.min(falseAlarms + 1, MAX_COOLDOWN_RUNS),
});

/** Returns how long the next trial waits, in ms. */
export const waitOf = ({ trialMs }: Suspect): number => Math.max(MIN_WAIT_MS, 2 * trialMs);
