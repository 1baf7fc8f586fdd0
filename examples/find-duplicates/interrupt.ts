/** One press of Ctrl-C may arrive twice: from the terminal and, under `npm start`, from npm. */
const SAME_PRESS_MS = 250;

/** Handles Ctrl-C: the first press stops gracefully, and the second exits immediately. */
export interface Interrupt {
  /** Aborted by the first Ctrl-C. */
  readonly signal: AbortSignal;
  /** Restores the default handling of Ctrl-C. */
  release(): void;
}

/** The first Ctrl-C aborts the signal; the second calls `atOnce` and ends the process. */
export function onInterrupt(atOnce: () => void): Interrupt {
  const controller = new AbortController();
  let firstAt = 0;
  const onSignal = (): void => {
    if (!controller.signal.aborted) {
      firstAt = performance.now();
      controller.abort();
    } else if (performance.now() - firstAt > SAME_PRESS_MS) {
      atOnce();
      process.exit(130);
    }
  };
  process.on('SIGINT', onSignal);
  return { signal: controller.signal, release: () => void process.off('SIGINT', onSignal) };
}
