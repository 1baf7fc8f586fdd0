import { PoolClosedError } from '../../../base/errors/error-classes.js';
import { clearImmediate, clearTimeout, setImmediate, setTimeout } from '../../../base/interop/real-timers.js';
import type { Observer } from '../../../base/types/pool-observer.js';

/**
 * A signal to a process group reaches all members at once, but a worker may see its subprocess die before this thread
 * sees the signal.
 */
const GROUP_MS = 10;
/** A service manager or a script signals one process after the other. */
const SEQUENTIAL_SIGNAL_MS = 1_000;

/** The signals that end a job, and the exit codes by which shells report them. */
const SIGNAL_PATTERN = /\b(SIG(INT|TERM|HUP)|129|130|143)\b/;

/** Delays each failure until it is known whether a shutdown signal caused it. If so, the task is cancelled instead. */
export class DeferredFailures implements Observer {
  private readonly waiting = new Set<() => void>();
  private signal: string | undefined;

  readonly deferFailure = (error: Error, end: (reason?: Error) => void): void => {
    let turn: NodeJS.Immediate | undefined;
    const decide = (): void => {
      clearTimeout(timer);
      clearImmediate(turn);
      this.waiting.delete(decide);
      const { signal } = this;
      end(
        signal
          ? new PoolClosedError(`${signal} was received while this task was running`, { cause: error })
          : undefined,
      );
    };
    // Node looks for signals after the timers and before the immediates.
    const timer = setTimeout(() => (turn = setImmediate(decide)), namesSignal(error) ? SEQUENTIAL_SIGNAL_MS : GROUP_MS);
    this.waiting.add(decide);
    if (this.signal) decide();
  };

  /** Settles the deferred failures. With a signal, they and all later ones become cancellations. */
  end(signal?: string): void {
    this.signal = signal;
    for (const decide of [...this.waiting]) decide();
  }
}

/**
 * Whether the solver's error indicates that a subprocess was signalled, in its `child_process` fields or its message.
 */
function namesSignal({ cause }: Error): boolean {
  const { signal, code, status, exitCode, message = cause } = Object(cause) as Record<string, unknown>;
  return [signal, code, status, exitCode, message].some(
    (field) => (typeof field === 'string' || typeof field === 'number') && SIGNAL_PATTERN.test(String(field)),
  );
}
