import { printProgress, verdict } from '../report.mjs';
import { runInSubprocess } from '../subprocess.mjs';

const number = (value = 0) => value.toLocaleString('en');

/** Runs each seed on each kind of harness, in a separate process. Prints a line for each, and returns whether all passed. */
export async function runSeeds(kinds, first, count) {
  let bad = 0;
  let calls = 0;
  for (const longLived of kinds) {
    for (let seed = first; seed < first + count; seed++) {
      const progress = (_, recorded) => printProgress(`${longLived}, seed ${seed}: ${number(recorded)} outcomes`);
      const { violations, shape = {}, tally, status, ms } = await runInSubprocess({ longLived, seed }, { progress });
      printProgress('');
      const options = Object.entries(shape).map((entry) => entry.join(' '));
      console.log(
        `${longLived}, seed ${seed} (${options.join(', ')}): ${number(tally.calls)} calls, ${number(tally.failed)} failed, ` +
          `${number(status.retried)} retried, ${(ms / 1_000).toFixed(1)} s`,
      );
      for (const violation of violations) console.log(verdict(false, `→ ${violation}`));
      if (violations.length > 0) bad++;
      calls += tally.calls ?? 0;
    }
  }
  const runs = `${kinds.length * count} runs with ${number(calls)} calls`;
  console.log(verdict(bad === 0, bad === 0 ? `passed: ${runs}` : `FAILED: ${bad} of ${runs}`));
  return bad === 0;
}
