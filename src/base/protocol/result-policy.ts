// How a worker treats its results. A solver and a scheduler differ only in this, and it is decided when the worker starts.

export interface ResultPolicy {
  /** What errors and warnings call a result. Only a streamed result has an `index`. */
  nameOf(index?: number): string;
  /** Whether streamed results may wait for a batch. Otherwise the pool can read each before user code runs again. */
  readonly batchesParts: boolean;
  /** Whether the buffered values of an Observable are still sent if it fails by getting too far ahead. */
  readonly keepsBacklog: boolean;
}

export const SOLVER_RESULTS: ResultPolicy = {
  nameOf: (index) => (index === undefined ? 'result' : `result ${index}`),
  batchesParts: false,
  keepsBacklog: false,
};

/** Nobody polls for the tasks of a scheduler, and it cannot run again to produce those that were dropped. */
export const SCHEDULER_RESULTS: ResultPolicy = { nameOf: () => 'task', batchesParts: true, keepsBacklog: true };
