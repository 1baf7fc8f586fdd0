/**
 * Measures the longest block of the main thread: the longest gap between two ticks of a timer, minus its period.
 *
 * @returns a function that stops the timer and returns the milliseconds
 */
export function probeBlocks(periodMs) {
  let last = performance.now();
  let longest = 0;
  const look = () => {
    const now = performance.now();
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
