/**
 * On a busy machine the pool waits a multiple of `startTimeout`. Returns the message as an idle machine would report
 * it.
 */
export const normalizeStartTimeout = (error: unknown): string =>
  String(error).replace(/(\d+) ms \(startTimeout × (\d+)\)/, (_, ms, times) => `${ms / times} ms (startTimeout)`);
