// The performance targets, and whether they hold.
import Table from 'cli-table3';
import { isOtherPool } from './contestants/index.mjs';
import { LOADS } from './loads/index.mjs';
import { METRICS } from './metrics.mjs';
import { times } from './print.mjs';
import { summary, timesAsGood } from './statistics.mjs';

const HAND_BATCHED = ['hand-256', 'hand-1024', 'hand-tuned'];
const PISCINA = ['piscina', 'piscina-16'];
const POOLIFIER = ['poolifier', 'poolifier-tuned'];

/** Requires rearguard to be at least `factor` times as good as the best of `names`, or of all others but another build. */
export const atLeast = (load, factor, text, names) => ({
  load,
  required: `≥ ${factor} × ${text}`,
  measure(measured, metric = measured.metrics[0]) {
    const [mine, ...others] = finished(measured.rows);
    if (mine?.name !== 'rearguard') return undefined;
    const better = METRICS[metric].isHigherBetter ? 1 : -1;
    const [best] = others
      .filter(({ name }) => names?.includes(name) ?? name !== 'before')
      .sort((one, other) => better * (summary(other, metric).median - summary(one, metric).median));
    if (!best) return undefined;
    const ratio = timesAsGood(mine, best, metric, METRICS[metric].isHigherBetter);
    return { holds: ratio >= factor, text: `${times(ratio)} (${best.label})` };
  },
});

/** Requires the time of rearguard to be at most `factor` times that of the contestant `name`. */
const atMost = (load, metric, factor, text, name) => ({
  load,
  required: `${METRICS[metric].label.slice(0, 3)} ≤ ${factor} × ${text}`,
  measure({ rows }) {
    const [mine, other] = ['rearguard', name].map((each) => finished(rows).find((row) => row.name === each));
    if (!mine || !other) return undefined;
    const ratio = timesAsGood(other, mine, metric, false);
    return { holds: ratio <= factor, text: times(ratio) };
  },
});

/** Allows for the noise between rounds. */
const LEVEL = 0.97;

/** Requires of each load in which other pools take part that rearguard is not behind the best of them. */
const NEVER_BEHIND = LOADS.flatMap(({ name: load, contestants }) => {
  const pools = contestants.filter(isOtherPool).map(({ name }) => name);
  return pools.length > 0 ? [atLeast(load, LEVEL, 'the best other pool', pools)] : [];
});

/** Judged only with `--before`. */
export const KEEPS_SPEED = atLeast('tiny', 0.8, 'the other build', ['before']);

export const TARGETS = [
  ...NEVER_BEHIND,
  KEEPS_SPEED,
  atLeast('tiny', 20, 'the best of piscina, tinypool, workerpool with default settings', [
    'piscina',
    'tinypool',
    'workerpool',
  ]),
  atLeast('tiny', 10, 'poolifier at its best', POOLIFIER),
  atLeast('tiny', 1.5, 'batches by hand, the best of them', HAND_BATCHED),
  atLeast('tiny', 1, "Python's imap_unordered, chunks of 64", ['python']),
  atLeast('10us', 1, 'the best of all'),
  atLeast('100us', 0.98, 'the best of all'),
  atLeast('1ms', 0.99, 'the best of all'),
  atLeast('heavy-tail', 1, 'the best of all'),
  atMost('run-1', 'p50Us', 1, 'piscina', 'piscina'),
  atMost('run-1', 'p99Us', 1, 'piscina', 'piscina'),
  atLeast('run-64', 2, 'piscina at its best', PISCINA),
  atLeast('run-64', 1.2, 'poolifier at its best', POOLIFIER),
  atLeast('run-64', 1, 'by hand', ['hand']),
  atLeast('64kB', 1.2, 'tinypool at its best', ['tinypool', 'tinypool-16']),
  atLeast('64kB', 0.9, 'by hand', ['hand']),
  atLeast('copy-16MB', 1, 'by hand', ['hand']),
  atLeast('shared', 1.5, 'poolifier', POOLIFIER),
  atLeast('shared', 0.7, 'by hand', ['hand']),
  {
    load: 'memory',
    required: 'under 60 MB by task 100,000',
    measure: ({ rows }) => megabytes(finished(rows)[0], 'firstMb', 60),
  },
  {
    load: 'memory',
    required: 'flat after a tenth: under 16 MB, the size of a young generation',
    measure: ({ rows }) => megabytes(finished(rows)[0], 'laterMb', 16),
  },
  growth('wallUs', 'time'),
  growth('cpuUs', 'processor time'),
];

function growth(metric, text) {
  return {
    load: 'crews',
    required: `1 → 64 workers: ${text} a task < 2 ×`,
    measure({ rows }) {
      const [one, many] = ['rearguard-1', 'rearguard-64'].map((each) =>
        finished(rows).find(({ name }) => name === each),
      );
      if (!one || !many) return undefined;
      const ratio = timesAsGood(one, many, metric, false);
      return { holds: ratio < 2, text: times(ratio) };
    },
  };
}

export const finished = (rows) => rows.filter(({ results }) => results.length > 0);

function megabytes(row, metric, limit) {
  if (!row) return undefined;
  const mb = summary(row, metric).median;
  return { holds: mb < limit, text: `${mb.toFixed(1)} MB` };
}

/** Checks every target for which all needed contestants were measured. If rearguard itself has failed, the target is not met. */
export const judge = (loads, targets) =>
  loads.flatMap((measured) =>
    targets
      .filter(({ load }) => load === measured.name)
      .flatMap(({ load, required, measure }) => {
        const hasFailed = measured.rows.some(({ name, error }) => name === 'rearguard' && error);
        const verdict = hasFailed ? { holds: false, text: 'an error, see above' } : measure(measured);
        return verdict ? [{ load, required, ...verdict }] : [];
      }),
  );

const VERDICTS = { true: 'yes', false: 'NO' };

/** A row without `holds` is a figure that has no target. */
export function printTargets(targets) {
  if (targets.length === 0) return;
  const table = new Table({
    head: ['load', 'required of rearguard', 'measured', 'holds'],
    colAligns: ['left', 'left', 'left', 'left'],
    style: { head: [], border: [], compact: true },
  });
  for (const { load, required, text, holds } of targets)
    table.push([load.replaceAll('`', ''), required, text, VERDICTS[holds] ?? '']);
  const held = targets.filter(({ holds }) => holds).length;
  const missed = targets.filter(({ holds }) => holds === false).length;
  console.log(`targets: ${held} of ${held + missed} hold\n${table}`);
}
