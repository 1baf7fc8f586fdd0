// Repeats the fault scenarios on long-lived pools, and checks the process for leaks.
import { setTimeout as pause } from 'node:timers/promises';
import { verdict } from '../report.mjs';
import { ALLOWED_GROWTH, footprint } from './footprint.mjs';
import { createHarness, SIZE } from './harness.mjs';
import { createRandom } from './random.mjs';
import { close } from './run.mjs';
import { textOf, waitUntilHealthy } from './run-tasks.mjs';
import { runScenario, SCENARIO_NAMES } from './scenarios.mjs';

const CALLS_PER_MINUTE = 170_000;
/** The pause after each scenario. It limits the CPU time spent on starting workers. */
const PAUSE_MS = 3_000;
const [MIN_TASKS, MAX_TASKS] = [500, 50_000];
const MIN_SAMPLES = 4;

const number = (value) => value.toLocaleString('en', { maximumFractionDigits: 1 });
const sum = (values) => values.reduce((total, value) => total + value, 0);

/** Prints a sample each minute and a verdict at the end. Returns whether the soak has passed. */
export async function soak(kinds, seed, minutes) {
  let warnings = 0;
  process.removeAllListeners('warning').on('warning', () => warnings++);
  const before = await footprint();
  const runs = [];
  for (const [at, kind] of kinds.entries()) {
    const random = createRandom(seed + at);
    runs.push({ harness: await createHarness(kind, random), random, next: [], completed: 0 });
  }
  const harnesses = runs.map(({ harness }) => harness);
  console.log(`seed ${seed}: ${harnesses.map(({ kind, shape }) => `${kind} ${JSON.stringify(shape)}`).join(', ')}`);

  const startedAt = performance.now();
  const elapsed = () => (performance.now() - startedAt) / 60_000;
  /** A busy machine completes fewer scenarios, so each gets more tasks to reach the same total. */
  const runUntil = async (run, until) => {
    const { harness, random } = run;
    const due = (minute) => Math.ceil((minute * CALLS_PER_MINUTE) / kinds.length) - harness.tally.calls;
    await waitUntilHealthy(harness);
    while (elapsed() < until || due(until) > 0) {
      if (run.next.length === 0) run.next = random.shuffled(SCENARIO_NAMES);
      const count = Math.min(MAX_TASKS, Math.max(MIN_TASKS, due(Math.min(until, elapsed()))));
      await runScenario(harness, run.next.pop(), count, random).catch((error) => {
        throw new Error(`${harness.kind}: ${error.message}`);
      });
      run.completed++;
      if (elapsed() < until) await pause(PAUSE_MS);
    }
  };

  const count = Math.max(MIN_SAMPLES, Math.ceil(minutes));
  const samples = [];
  const violations = [];
  try {
    while (samples.length < count) {
      await Promise.all(runs.map((run) => runUntil(run, ((samples.length + 1) * minutes) / count)));
      const sample = {
        minute: elapsed(),
        calls: sum(harnesses.map(({ tally }) => tally.calls)),
        scenarios: sum(runs.map(({ completed }) => completed)),
        ...(await footprint()),
      };
      const cells = (texts) => texts.map((text) => text.padStart(11)).join(' ');
      if (samples.length === 0) console.log(cells(Object.keys(sample)));
      console.log(cells(Object.values(sample).map(number)));
      samples.push(sample);
    }
    await Promise.all(harnesses.map((harness) => waitUntilHealthy(harness)));
    await Promise.all(harnesses.map(close));
    for (const { kind, tally, status } of harnesses) {
      const counts = `${number(tally.calls)} calls, ${number(tally.failed)} failed as expected, ${number(status.retried)} retried`;
      console.log(`${kind}: ${counts}; ${SIZE} of ${SIZE} workers answered at the end`);
    }
    violations.push(...growthOf(samples));
    const after = await footprint();
    for (const name of ['handles', 'children'])
      if (after[name] > before[name]) violations.push(`${after[name] - before[name]} ${name} are left after the end`);
  } catch (error) {
    violations.push(textOf(error));
    await Promise.allSettled(harnesses.map((harness) => harness.end('terminate')));
  }
  console.log(`${number(warnings)} warnings`);
  for (const violation of violations) console.log(verdict(false, `→ ${violation}`));
  const passed = violations.length === 0;
  const calls = sum(harnesses.map(({ tally }) => tally.calls));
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
    return late[name] - early[name] > allowed ? [`possible leak: ${change}`] : [];
  });
}
