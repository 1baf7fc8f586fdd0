import { combineLatest, concat, first, map, type Observable } from 'rxjs';
import type { QuorumSummary } from './members.js';

/** What the end of a run depends on, apart from the quorum. */
export interface RunProgress {
  /** No task is queued, in flight or waiting for a retry, and no scheduler may send more. */
  readonly quiet: boolean;
  /** The consumer has taken every result. */
  readonly drained: boolean;
  /** A worker still runs a cancelled task, whose result is not needed. */
  readonly abandoned?: boolean;
}

/** `wait`, then `stop` (all workers are told to leave), then `complete`. */
export type Verdict = 'wait' | 'stop' | 'complete';

/**
 * Decides whether the workers may stop and whether the run is over.
 *
 * "All idle" is not enough: all members may be idle while a task is on its way in a message. "Nothing in flight" is not
 * enough either: a worker may still have something to report. Once both are true, no later event can change that.
 *
 * A solver that continues with a cancelled task may never be idle again. Its worker is told to stop all the same, and
 * is terminated if it does not.
 */
export function verdict(quorum: QuorumSummary, { quiet, drained, abandoned = false }: RunProgress): Verdict {
  if (!quiet) return 'wait';
  if (quorum.allStopped) return drained ? 'complete' : 'stop';
  return quorum.allIdle || abandoned ? 'stop' : 'wait';
}

/**
 * Emits `stop` once, then `complete` once, then completes. After `stop` it looks again, because stopping may add a
 * member. So both streams must emit their latest value on subscription.
 *
 * Subscribe when no more work can come from outside. Before that, the verdict would not be final.
 */
export function termination(
  quorum$: Observable<QuorumSummary>,
  accounts$: Observable<RunProgress>,
): Observable<Verdict> {
  const verdict$ = combineLatest([quorum$, accounts$], verdict);
  return concat(
    verdict$.pipe(
      first((now) => now !== 'wait'),
      map((): Verdict => 'stop'),
    ),
    verdict$.pipe(first((now) => now === 'complete')),
  );
}
