// Repeats the fault scenarios on long-lived pools, and checks the process for leaks.
import { setTimeout as pause } from 'node:timers/promises';
import { verdict } from '../report.mjs';
import { diceOf } from './dice.mjs';
import { EPISODE_NAMES, play } from './episodes.mjs';
import { ALLOWED_GROWTH, footprint } from './footprint.mjs';
import { close } from './run.mjs';
import { openSite, SIZE } from './site.mjs';
import { textOf, whole } from './work.mjs';

const CALLS_PER_MINUTE = 170_000;
/** The pause after each scenario. It limits the CPU time spent on starting workers. */
const REST_MS = 3_000;
const [LEAST_TASKS, MOST_TASKS] = [500, 50_000];
const LEAST_SAMPLES = 4;

const number = (value) => value.toLocaleString('en', { maximumFractionDigits: 1 });
const sum = (values) => values.reduce((total, value) => total + value, 0);

/** Prints a sample each minute and a verdict at the end. Returns whether the soak has passed. */
export async function soak(kinds, seed, minutes) {
  let warnings = 0;
  process.removeAllListeners('warning').on('warning', () => warnings++);
  const before = await footprint();
  const lives = [];
  for (const [at, kind] of kinds.entries()) {
    const dice = diceOf(seed + at);
    lives.push({ site: await openSite(kind, dice), dice, next: [], played: 0 });
  }
  const sites = lives.map(({ site }) => site);
  console.log(`seed ${seed}: ${sites.map(({ kind, shape }) => `${kind} ${JSON.stringify(shape)}`).join(', ')}`);

  const startedAt = performance.now();
  const elapsed = () => (performance.now() - startedAt) / 60_000;
  /** A busy machine completes fewer scenarios, so each gets more tasks to reach the same total. */
  const live = async (life, until) => {
    const { site, dice } = life;
    const due = (minute) => Math.ceil((minute * CALLS_PER_MINUTE) / kinds.length) - site.tally.calls;
    await whole(site);
    while (elapsed() < until || due(until) > 0) {
      if (life.next.length === 0) life.next = dice.shuffled(EPISODE_NAMES);
      const count = Math.min(MOST_TASKS, Math.max(LEAST_TASKS, due(Math.min(until, elapsed()))));
      await play(site, life.next.pop(), count, dice).catch((error) => {
        throw new Error(`${site.kind}: ${error.message}`);
      });
      life.played++;
      if (elapsed() < until) await pause(REST_MS);
    }
  };

  const count = Math.max(LEAST_SAMPLES, Math.ceil(minutes));
  const samples = [];
  const violations = [];
  try {
    while (samples.length < count) {
      await Promise.all(lives.map((life) => live(life, ((samples.length + 1) * minutes) / count)));
      const sample = {
        minute: elapsed(),
        calls: sum(sites.map(({ tally }) => tally.calls)),
        episodes: sum(lives.map(({ played }) => played)),
        ...(await footprint()),
      };
      const cells = (texts) => texts.map((text) => text.padStart(11)).join(' ');
      if (samples.length === 0) console.log(cells(Object.keys(sample)));
      console.log(cells(Object.values(sample).map(number)));
      samples.push(sample);
    }
    await Promise.all(sites.map((site) => whole(site)));
    await Promise.all(sites.map(close));
    for (const { kind, tally, status } of sites) {
      const counts = `${number(tally.calls)} calls, ${number(tally.failed)} failed as expected, ${number(status.retried)} retried`;
      console.log(`${kind}: ${counts}; ${SIZE} of ${SIZE} workers answered at the end`);
    }
    violations.push(...growthOf(samples));
    const after = await footprint();
    for (const name of ['handles', 'children'])
      if (after[name] > before[name]) violations.push(`${after[name] - before[name]} ${name} are left after the end`);
  } catch (error) {
    violations.push(textOf(error));
    await Promise.allSettled(sites.map((site) => site.end('terminate')));
  }
  console.log(`${number(warnings)} warnings`);
  for (const violation of violations) console.log(verdict(false, `→ ${violation}`));
  const passed = violations.length === 0;
  const calls = sum(sites.map(({ tally }) => tally.calls));
  console.log(
    verdict(passed, `${passed ? 'passed' : 'FAILED'}: ${number(calls)} calls in ${number(elapsed())} minutes`),
  );
  return passed;
}

/** Compares the last sample with an early one. Until then the heap grows, because code is compiled. */
function growthOf(samples) {
  const [early, late] = [samples[Math.max(1, Math.floor(samples.length / 6) - 1)], samples.at(-1)];
  return Object.entries(ALLOWED_GROWTH).flatMap(([name, allowed]) => {
    const change = `${name}: ${number(early[name])} in minute ${number(early.minute)}, ${number(late[name])} at the end`;
    console.log(change);
    return late[name] - early[name] > allowed ? [`not flat: ${change}`] : [];
  });
}
