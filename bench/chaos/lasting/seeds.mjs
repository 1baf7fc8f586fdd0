import { runApart } from '../apart.mjs';
import { note, verdict } from '../report.mjs';

const number = (value = 0) => value.toLocaleString('en');

/** Runs each seed on each kind of site, in a separate process. Prints a line for each, and returns whether all passed. */
export async function runSeeds(kinds, first, count) {
  let bad = 0;
  let calls = 0;
  for (const lasting of kinds) {
    for (let seed = first; seed < first + count; seed++) {
      const progress = (_, booked) => note(`${lasting}, seed ${seed}: ${number(booked)} outcomes`);
      const { violations, shape = {}, tally, status, ms } = await runApart({ lasting, seed }, { progress });
      note('');
      const options = Object.entries(shape).map((entry) => entry.join(' '));
      console.log(
        `${lasting}, seed ${seed} (${options.join(', ')}): ${number(tally.calls)} calls, ${number(tally.failed)} failed, ` +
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
