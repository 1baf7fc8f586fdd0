/** The defaults of the time limits for workers and schedulers, in ms. */
export const DEFAULT_PATIENCE = { startTimeout: 30_000, stopTimeout: 5_000 };
