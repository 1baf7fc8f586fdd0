/**
 * Measures the longest block of the main thread: the longest gap between two ticks of a timer, minus its period.
 *
 * @param clock - with the CPU time of the thread, waiting for the disk or for other processes does not count
 * @returns a function that stops the timer and returns the milliseconds
 */
export function probeBlocks(periodMs, clock = () => performance.now()) {
  let last = clock();
  let longest = 0;
  const look = () => {
    const now = clock();
    longest = Math.max(longest, now - last - periodMs);
    last = now;
  };
  const timer = setInterval(look, periodMs);
  return () => {
    look();
    clearInterval(timer);
    return longest;
  };
}
