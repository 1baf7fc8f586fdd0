/** The default timeouts for workers and schedulers, in ms. */
export const DEFAULT_TIMEOUTS = { startTimeout: 30_000, stopTimeout: 5_000 };

/** The default `gracePeriod` after a timeout, in ms. */
export const DEFAULT_GRACE_MS = 1_000;
