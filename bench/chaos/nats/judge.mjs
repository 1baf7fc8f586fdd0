// Checks a run against the lines that its processes wrote.
import { taskOf } from './workload.mjs';

/** The queue promises each outcome at least once, in any order: `id/0` for a result, `id/failed` for a dead letter. */
export function judgeQueue(settings, results) {
  const tasks = Array.from({ length: settings.tasks }, (_, n) => taskOf(n, settings));
  const expected = new Set(tasks.map(({ id, fails }) => `${id}/${fails ? 'failed' : 0}`));
  const seen = new Set(results.map((line) => line.split(' ')[1]));
  const lost = [...expected].filter((outcome) => !seen.has(outcome));
  const wrong = [...seen].filter((outcome) => !expected.has(outcome));
  const complaints = Object.entries({ lost, wrong })
    .filter(([, list]) => list.length > 0)
    .map(([what, list]) => `${list.length} ${what}: ${list.slice(0, 5).join(', ')}`);
  return { complaints, again: results.length - seen.size };
}
