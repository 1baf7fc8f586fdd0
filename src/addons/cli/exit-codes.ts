// What the commands share about their own process: its signals and exit codes.

/** The signals on which a run shuts down gracefully. */
export const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** The exit code of a run that has reached its end with failed tasks or invalid lines. An error gives 1. */
export const SOME_FAILED = 3;
/** The conventional exit code for SIGPIPE, used when the reader has closed stdout. */
export const OUTPUT_CLOSED = 141;
