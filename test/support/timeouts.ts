// A passing test never waits for these limits, and a busy machine runs a test twenty times slower.

/** The limit of a test or hook. It is below `stuckMinutes` of every tier, so that a hang fails only its own test. */
export const TEST_TIMEOUT_MS = 240_000;

/** The limit of polling. It is below that of the test, so that the failure shows the last assertion. */
export const POLL_TIMEOUT_MS = 200_000;
