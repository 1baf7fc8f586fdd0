// Checks the outcomes of a run. Each line of the log is `PROCESS ID/0` for a result or `PROCESS ID/failed`.
import { KEYS, taskOf } from './workload.mjs';

/** Every task must have its expected outcome. With `remote`, no caller may receive one twice or out of order. */
export function judgeOutcomes(settings, lines) {
  const tasks = Array.from({ length: settings.tasks }, (_, n) => taskOf(n, settings));
  const expected = new Set(tasks.map(({ id, fails }) => `${id}/${fails ? 'failed' : 0}`));
  const deliveries = lines.map((line) => line.split(' '));
  const seen = new Set(deliveries.map(([, outcome]) => outcome));
  const violations = {
    lost: [...expected].filter((outcome) => !seen.has(outcome)),
    wrong: [...seen].filter((outcome) => !expected.has(outcome)),
    'delivered twice to one caller': settings.mode === 'remote' ? [...duplicates(deliveries)] : [],
    'out of order': settings.features.includes('ordered') ? [...outOfOrder(deliveries, 1)] : [],
    'out of key order': settings.features.includes('key') ? [...outOfOrder(deliveries, KEYS)] : [],
  };
  const complaints = Object.entries(violations)
    .filter(([, outcomes]) => outcomes.length > 0)
    .map(([what, outcomes]) => `${outcomes.length} ${what}: ${outcomes.slice(0, 5).join(', ')}`);
  return { complaints, repeated: lines.length - seen.size };
}

function* duplicates(deliveries) {
  const seen = new Set();
  for (const [caller, outcome] of deliveries) {
    if (seen.has(`${caller} ${outcome}`)) yield outcome;
    seen.add(`${caller} ${outcome}`);
  }
}

/** Yields the results that a caller received after a later one with the same key. Dead letters have no order. */
function* outOfOrder(deliveries, keys) {
  const latest = new Map();
  for (const [caller, outcome] of deliveries) {
    if (outcome.endsWith('/failed')) continue;
    const n = Number.parseInt(outcome, 10);
    const sequence = `${caller} ${n % keys}`;
    if (n < latest.get(sequence)) yield outcome;
    else latest.set(sequence, n);
  }
}
