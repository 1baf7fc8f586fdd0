import { createHarness } from './harness.mjs';
import { createRandom } from './random.mjs';
import { check, textOf, waitUntilHealthy } from './run-tasks.mjs';
import { runScenario, SCENARIO_NAMES } from './scenarios.mjs';

const TASKS_WITH_BROKEN_WORKER = 10_000;
const TASKS = 1_000;

/**
 * Runs each scenario once on one pool, in the order that the seed gives.
 *
 * @param {{ longLived: 'threads' | 'processes', seed: number }} plan
 * @param {{ progress?: (status: object, recorded: number) => void }} [options]
 */
export async function run({ longLived: kind, seed }, { progress } = {}) {
  const startedAt = performance.now();
  const random = createRandom(seed);
  const harness = await createHarness(kind, random);
  const beat = setInterval(() => progress?.(harness.status, harness.tally.done + harness.tally.failed), 250);
  const violations = [];
  try {
    await waitUntilHealthy(harness);
    for (const name of random.shuffled(SCENARIO_NAMES))
      await runScenario(harness, name, name.startsWith('broken') ? TASKS_WITH_BROKEN_WORKER : TASKS, random);
    await close(harness);
  } catch (error) {
    violations.push(textOf(error));
    await harness.end('terminate').catch(() => undefined);
  }
  clearInterval(beat);
  return {
    violations,
    shape: harness.shape,
    tally: harness.tally,
    status: harness.status,
    ms: performance.now() - startedAt,
  };
}

/** Closes the pool, and checks that its final status matches what the callers observed. */
export async function close(harness) {
  await harness.end('close');
  const { phase, pulled, done, failed, cancelled } = harness.status;
  check(
    phase === 'stopped' && done === harness.tally.done && pulled === done + failed + cancelled,
    `the callers saw ${JSON.stringify(harness.tally)}, but the last status is: ${harness.status}`,
  );
}
