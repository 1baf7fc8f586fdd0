/** The defaults of the time limits for workers and schedulers, in ms. */
export const DEFAULT_TIMEOUTS = { startTimeout: 30_000, stopTimeout: 5_000, grace: 1_000 };
