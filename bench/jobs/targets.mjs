// The targets of the jobs, and whether they hold. Each compares rearguard with the best other contestant of its job.
import { times } from '../speed/print.mjs';
import { summary, timesAsGood } from '../speed/statistics.mjs';

/** Less is better for each. Speed is the inverse of `ms`. */
const FIGURES = {
  ms: 'speed',
  mainMs: 'processor time of the main thread',
  cpuMs: 'processor time',
  peakMb: 'peak memory',
  blockMs: 'longest block of the main thread',
};

/** The least speed, and the most of all other figures. */
const TARGETS = [
  { job: 'ast', who: 'rearguard-msgpackr', limits: { ms: 1.1, mainMs: 0.4, peakMb: 0.8 } },
  { job: 'ast', limits: { ms: 1 } },
  { job: 'rows', limits: { ms: 8, peakMb: 1 } },
  { job: 'hash', limits: { ms: 2.5, peakMb: 1 } },
  { job: 'gzip', limits: { ms: 1 } },
  { job: '1ms', limits: { ms: 1 } },
  { job: '64kB', limits: { ms: 1.1 } },
  { job: 'records', limits: { ms: 1.5 } },
  { job: 'start', limits: { cpuMs: 1 } },
];

export const isOurs = ({ name }) => name.startsWith('rearguard');
export const isOther = (row) => !isOurs(row) && row.name !== 'before' && row.name !== 'no-pool';

/** `ast`, or `ast` with msgpackr. */
const nameOf = (job, { name }) => `\`${job.name}\`${name.replace(/^rearguard/, '').replace('-', ' with ')}`;

export const has = (row, figure) => row?.results[0]?.[figure] !== undefined;

/** Compares a row of a job with the other contestant that is best in this figure. Returns undefined if either was not measured. */
export function versusBest({ rows }, row, figure) {
  const [best] = rows
    .filter((other) => isOther(other) && has(other, figure))
    .sort((one, other) => summary(one, figure).median - summary(other, figure).median);
  if (!best || !has(row, figure)) return undefined;
  return { best, ratio: timesAsGood(row, best, figure, figure !== 'ms') };
}

function judgeOne(job, row, figure, limit) {
  const isSpeed = figure === 'ms';
  const target = { load: nameOf(job, row), required: `${FIGURES[figure]} ${isSpeed ? '≥' : '≤'} ${limit} ×` };
  if (row.error) return [{ ...target, text: 'an error', holds: false }];
  const compared = versusBest(job, row, figure);
  if (!compared) return [];
  const { best, ratio } = compared;
  return [{ ...target, text: `${times(ratio)} (${best.label})`, holds: isSpeed ? ratio >= limit : ratio <= limit }];
}

/** The longest block has no target. It is shown beside the shortest of the other contestants. */
function blockOf(job, row) {
  const best = versusBest(job, row, 'blockMs')?.best;
  if (!best) return [];
  const ms = (each) => `${summary(each, 'blockMs').median.toFixed(0)} ms`;
  return [{ load: nameOf(job, row), required: FIGURES.blockMs, text: `${ms(row)} (${best.label}: ${ms(best)})` }];
}

/** How fast the solver is without a pool, if that was measured. */
function ceilingOf(job) {
  const row = job.rows.find(({ name }) => name === 'no-pool');
  const compared = versusBest(job, row, 'ms');
  if (!compared) return [];
  const text = `${times(compared.ratio)} (${compared.best.label})`;
  return [{ load: `\`${job.name}\``, required: `speed with ${row.label}`, text }];
}

/** Returns the rows of the table of targets, for all that was measured. */
export const judge = (jobs) =>
  jobs.flatMap((job) => [
    ...job.rows.filter(isOurs).flatMap((row) => {
      const { limits = {} } =
        TARGETS.find((each) => each.job === job.name && (each.who ?? 'rearguard') === row.name) ?? {};
      const verdicts = Object.entries(limits).flatMap(([figure, limit]) => judgeOne(job, row, figure, limit));
      return [...verdicts, ...blockOf(job, row)];
    }),
    ...ceilingOf(job),
  ]);
