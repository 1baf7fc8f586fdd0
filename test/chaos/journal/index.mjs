// Kills jobs with a journal at random moments, and checks that nothing is lost, wrong or done twice.
//   npm run chaos:journal                                      300 kills, in all scenarios
//   npm run chaos:journal -- --kills 100 --seed 5 --only iterate
//   npm run chaos:journal -- --seed 5 --only iterate --first 3   from the third job of that scenario on
import { parseArgs } from 'node:util';
import { crashChangingJob } from './changing-job.mjs';
import { crashJob } from './crash-job.mjs';
import { jobOf, randomFrom, SCENARIOS } from './job.mjs';

function fail(message) {
  console.error(message);
  process.exit(2);
}

const { values } = parseArgs({
  options: {
    kills: { type: 'string', default: '300' },
    seed: { type: 'string', default: '1' },
    first: { type: 'string', default: '1' },
    only: { type: 'string' },
  },
});
const [kills, seed, first] = ['kills', 'seed', 'first'].map((name) => {
  const value = Number(values[name]);
  if (!Number.isSafeInteger(value) || value < 1) fail(`--${name} must be a positive integer: got ${values[name]}`);
  return value;
});
const scenarios = values.only?.split(',') ?? SCENARIOS;
if (scenarios.some((name) => !SCENARIOS.includes(name))) {
  fail(`--only must be one or more of ${SCENARIOS.join(',')}: got ${values.only}`);
}

const describe = ({ scenario, consumer, size, isolation, children, byId, ordered, syncInterval }) =>
  [
    consumer !== scenario && consumer,
    `${size} × ${isolation}`,
    children && 'with children',
    byId ? 'by id' : 'by number',
    ordered && 'ordered',
    syncInterval === 'always' && 'sync always',
  ]
    .filter(Boolean)
    .join(', ');

const number = (value) => value.toLocaleString('en');
const segmentFacts = ({ written, orphaned, replayed, cutReplays }) =>
  `${number(written)} segments written, ${number(orphaned)} of them orphaned by a kill, ` +
  `${number(replayed)} rows replayed from segments, ${number(cutReplays)} replays cut by a kill`;
const facts = ({ kills, again, twice, changes, ...segments }) =>
  `${number(kills)} kills, ${number(again)} tasks restarted` +
  (twice === undefined ? '' : `, ${number(twice)} results delivered again`) +
  (changes > 0 ? `, ${number(changes)} changes of the input or the code` : '') +
  (segments.written > 0 ? `; ${segmentFacts(segments)}` : '');

const total = { kills: 0, again: 0, twice: 0, changes: 0, written: 0, orphaned: 0, replayed: 0, cutReplays: 0 };
let jobs = 0;
for (; total.kills < kills; jobs++) {
  const scenario = scenarios[jobs % scenarios.length];
  const round = first + Math.floor(jobs / scenarios.length);
  // Each job is reproducible independently of the others, although the exact moment of a kill depends on the machine.
  const random = randomFrom(`${seed} ${scenario} ${round}`);
  const job = jobOf(scenario, random);
  // Spread a small number of kills across all scenarios.
  job.kills = Math.min(job.kills, Math.ceil(kills / scenarios.length), kills - total.kills);
  const each = await (job.incremental ? crashChangingJob : crashJob)(job, random);
  for (const name of Object.keys(total)) total[name] += each[name] ?? 0;
  const progress = `${total.kills} of ${kills}, ${Math.round(performance.now() / 1000)} s`;
  console.log(`[${progress}] ${scenario} ${round} (${describe(job)}): ${facts(each)}`);
  if (each.violations.length === 0) continue;
  for (const violation of each.violations.slice(0, 20)) console.log(`→ ${violation}`);
  console.log(`FAILED: --seed ${seed} --only ${scenario} --first ${round}; files kept in ${each.folder}`);
  process.exit(1);
}
console.log(`passed: ${jobs} jobs, ${facts(total)}`);
console.log('No result was lost or wrong, no task failed in its worker, and no output had a result twice.');
if (total.written > 0) console.log('No complete job had a segment that no outcome names.');
