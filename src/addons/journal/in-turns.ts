/** How long other work may have to wait for a turn of this. */
const TURN_MS = 10;

/**
 * Runs work that may take seconds in turns of some milliseconds. Work that needs only one turn is over before this
 * returns. What it throws goes to `failed`.
 *
 * @returns what gives the work up
 */
export function inTurns<V>(
  work: Generator<void, V>,
  done: (value: V) => void,
  failed: (error: unknown) => void,
): () => void {
  let next: ReturnType<typeof setImmediate> | undefined;
  let isRunning = false;
  let isGivenUp = false;
  const turn = (): void => {
    const until = performance.now() + TURN_MS;
    let step: IteratorResult<void, V>;
    isRunning = true;
    try {
      do step = work.next();
      while (!step.done && !isGivenUp && performance.now() < until);
    } catch (error) {
      isGivenUp = true;
      return failed(error);
    } finally {
      isRunning = false;
    }
    if (isGivenUp) work.return(undefined as never);
    else if (step.done) done(step.value);
    else next = setImmediate(turn);
  };
  turn();
  return () => {
    isGivenUp = true;
    clearImmediate(next);
    // The work itself may have caused this. Then it ends after its step.
    if (!isRunning) work.return(undefined as never);
  };
}
