/// <reference lib="esnext.disposable" preserve="true" />
import type { Observable } from 'rxjs';
import type { LogLine } from '../../../base/contract/log-line.js';
import type { HostStatus } from '../../../base/contract/pool-status.js';
import type { Quorum } from '../../../base/contract/quorum.js';

/** A crew on this machine that serves the controllers of a pool. Created by `serveWorkers`. */
export interface WorkerHost extends AsyncDisposable {
  /** Name of the host in the status of its controllers. */
  readonly host: string;
  /** Emits the latest status on subscription, then updates while it changes: at most ten per second, and changes of phase at once. Never completes. */
  readonly status$: Observable<HostStatus>;
  /** Emits the states of its own workers, like `Pool.quorum$`. Never completes. */
  readonly quorum$: Observable<Quorum>;
  /** Emits each line that its workers print, with the option `logs: 'capture'`, like `Pool.logs$`. Completes when the workers have ended. */
  readonly logs$: Observable<LogLine>;
  /**
   * Resolves when the host has left, because `close` or `terminate` was called, or the run that its option `run` names is over. Every thread has ended then, and the connection is closed if it was opened here.
   * Rejects with `ConnectionError`, `RunDeletedError`, `SpawnError` or `TeardownError`.
   */
  readonly closed: Promise<void>;
  /** Leaves in order: takes no new tasks, gives back those that have not started, finishes the others and stores their results, and lets the workers tear down. Returns the same promise as `closed`. */
  close(): Promise<void>;
  /** Leaves at once: gives back all tasks, to be run on other hosts. Workers have `stopTimeout` to give up their tasks and tear down. Returns the same promise as `closed`. */
  terminate(reason?: unknown): Promise<void>;
}
