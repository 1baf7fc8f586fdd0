// Checks that processing resumes after each fault, and that no process exits or stalls silently. Times are in ms.

export const LIMIT_MS = 15_000;

/**
 * The longest time without an outcome, and the last fault before it. The clock starts anew at each outcome, and at
 * the start of each fault. It is paused during a fault that `blocks`: one that leaves no majority of the servers,
 * no consumer, or no caller.
 *
 * @param {{ what: string, from: number, to: number, blocks: boolean }[]} faults - in their order; they do not overlap
 * @param {number[]} outcomes - when each was taken
 * @param {number} until - the end of the watch
 */
export function longestGap(faults, outcomes, until) {
  let longest = { ms: 0, what: '' };
  for (const [at, { what, from, to, blocks }] of faults.entries()) {
    const [start, end] = [blocks ? to : from, faults[at + 1]?.from ?? until];
    let last = start;
    for (const time of [...outcomes.filter((time) => time > start && time < end).sort((a, b) => a - b), end]) {
      if (time - last > longest.ms) longest = { ms: time - last, what };
      last = time;
    }
  }
  return longest;
}

/**
 * `processes` are all that were started, as they are when the run is over. One that `mustEnd` says what it must have
 * said. `idle` has the names of those that have not worked since the last fault.
 */
export function judgeProgress({ faults, outcomes, until, processes, idle }, limitMs = LIMIT_MS) {
  const gap = longestGap(faults, outcomes, until);
  const complaints = [
    ...(gap.ms > limitMs ? [`no outcome for ${(gap.ms / 1_000).toFixed(1)} s after ${gap.what}`] : []),
    ...idle.map((name) => `${name} has not worked since ${faults.at(-1)?.what ?? 'the start'}`),
    ...processes.flatMap(problemsOf),
  ];
  return { gap, complaints };
}

function problemsOf({ name, isKilled, mustEnd, said, ended }) {
  const word = said?.complete ? 'complete' : said?.failed;
  if (word !== undefined && !(mustEnd && word.startsWith(mustEnd))) return [`${name} has ended with ${word}`];
  if (isKilled) return [];
  if (ended && !word) return [`${name} has ended with ${ended}, without any output`];
  return mustEnd && !ended ? [`${name} has not ended with ${mustEnd}`] : [];
}
