// Runs seeded faults on real threads and checks every outcome against the plan of the seed.
//   npm run chaos -- --seed 1 --tasks 5000              one seed
//   npm run chaos -- --seed 1 --tasks 5000 --seeds 20   seeds 1 to 20
//   npm run chaos -- --minutes 10                       as many seeds as there is time for
//   npm run chaos -- --isolation process                with worker processes, which also crash
//   npm run chaos -- --long-lived threads --seeds 20    broken workers, outages and resizing on an open pool
//   npm run chaos -- --soak 30                          the same for 30 minutes, on pools that stay open
import { parseArgs } from 'node:util';
import { KINDS } from './long-lived/harness.mjs';
import { runSeeds } from './long-lived/seeds.mjs';
import { soak } from './long-lived/soak.mjs';
import { planOf } from './plan.mjs';
import { describe, history, isExact, printProgress, tableOf, verdict } from './report.mjs';
import { shrink } from './shrink.mjs';
import { runInSubprocess } from './subprocess.mjs';

const SHRINK_MS = 180_000;

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    tasks: { type: 'string', default: '5000' },
    seeds: { type: 'string' },
    minutes: { type: 'string' },
    isolation: { type: 'string', default: 'thread' },
    'long-lived': { type: 'string' },
    soak: { type: 'string' },
  },
});

function parseInteger(name, given, min) {
  const value = Number(given);
  if (Number.isSafeInteger(value) && value >= min) return value;
  console.error(`--${name} must be an integer of at least ${min}: got ${given}`);
  process.exit(2);
}

const { isolation } = values;
if (!['thread', 'process'].includes(isolation)) {
  console.error(`--isolation must be thread or process: got ${isolation}`);
  process.exit(2);
}
const first = parseInteger('seed', values.seed, 0);
const tasks = parseInteger('tasks', values.tasks, 10);
const minutes = values.minutes === undefined ? undefined : Number(values.minutes);
if (minutes !== undefined && !(minutes > 0)) parseInteger('minutes', values.minutes, 1);
const max =
  values.seeds === undefined ? (minutes ? Number.POSITIVE_INFINITY : 1) : parseInteger('seeds', values.seeds, 1);
const until = minutes ? performance.now() + minutes * 60_000 : Number.POSITIVE_INFINITY;

if (values['long-lived'] !== undefined || values.soak !== undefined) {
  const kinds = values['long-lived']?.split(',') ?? KINDS;
  if (kinds.some((kind) => !KINDS.includes(kind))) {
    console.error(`--long-lived must be one or more of ${KINDS}: got ${values['long-lived']}`);
    process.exit(2);
  }
  const passed =
    values.soak === undefined
      ? await runSeeds(kinds, first, parseInteger('seeds', values.seeds ?? '1', 1))
      : await soak(kinds, first, parseInteger('soak', values.soak, 1));
  process.exit(passed ? 0 : 1);
}

const total = { seeds: 0, exact: 0, tasks: 0, lost: 0, retried: 0 };
let failure;
for (let seed = first; seed < first + max && performance.now() < until && !failure; seed++) {
  const plan = await planOf(seed, tasks, isolation);
  const report = await runInSubprocess(plan, {
    progress: (status, recorded) =>
      printProgress(
        `seed ${seed}: ${recorded} outcomes, ${status.lostWorkers} workers lost, ${status.retried} retried`,
      ),
  });
  printProgress('');
  console.log(describe(plan));
  console.log(tableOf(report));
  for (const violation of report.violations) console.log(verdict(false, `→ ${violation}`));
  if (report.stalled) console.log(JSON.stringify(report.stalled, null, 2));
  console.log();
  total.seeds++;
  if (isExact(plan)) total.exact++;
  total.tasks += report.status.pulled + report.status.enqueued;
  total.lost += report.status.lostWorkers;
  total.retried += report.status.retried;
  if (report.violations.length > 0) failure = { plan, violations: report.violations };
}

const sum = `${total.seeds} seeds (${total.exact} predicted exactly), ${total.tasks.toLocaleString('en')} tasks, ${total.lost} lost workers, ${total.retried} retried attempts`;
if (failure) {
  const short = await shrink(failure.plan, failure.violations, { budgetMs: SHRINK_MS, printProgress });
  printProgress('');
  console.log(`smallest failing plan (${short.tried} tried):`);
  console.log(history(short.plan, short.violations));
  console.log(
    verdict(false, `\nFAILED: seed ${failure.plan.seed} with --tasks ${tasks} --isolation ${isolation}; ${sum}`),
  );
  process.exit(1);
}
console.log(verdict(true, `passed: ${sum}; every task had exactly one outcome, as expected`));
