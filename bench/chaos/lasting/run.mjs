import { diceOf } from './dice.mjs';
import { EPISODE_NAMES, play } from './episodes.mjs';
import { openSite } from './site.mjs';
import { check, textOf, whole } from './work.mjs';

const TASKS_WITH_BROKEN_WORKER = 10_000;
const TASKS = 1_000;

/**
 * Plays each episode once on one pool, in the order that the seed gives.
 *
 * @param {{ lasting: 'threads' | 'processes', seed: number }} plan
 * @param {{ progress?: (status: object, booked: number) => void }} [options]
 */
export async function run({ lasting: kind, seed }, { progress } = {}) {
  const startedAt = performance.now();
  const dice = diceOf(seed);
  const site = await openSite(kind, dice);
  const beat = setInterval(() => progress?.(site.status, site.tally.done + site.tally.failed), 250);
  const violations = [];
  try {
    await whole(site);
    for (const name of dice.shuffled(EPISODE_NAMES))
      await play(site, name, name.startsWith('broken') ? TASKS_WITH_BROKEN_WORKER : TASKS, dice);
    await close(site);
  } catch (error) {
    violations.push(textOf(error));
    await site.end('terminate').catch(() => undefined);
  }
  clearInterval(beat);
  return { violations, shape: site.shape, tally: site.tally, status: site.status, ms: performance.now() - startedAt };
}

/** Closes the pool, and checks that its final status matches what the callers observed. */
export async function close(site) {
  await site.end('close');
  const { phase, pulled, done, failed, cancelled } = site.status;
  check(
    phase === 'stopped' && done === site.tally.done && pulled === done + failed + cancelled,
    `the callers saw ${JSON.stringify(site.tally)}, but the last status is: ${site.status}`,
  );
}
