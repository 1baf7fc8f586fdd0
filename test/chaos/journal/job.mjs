// Defines the jobs to be killed. Each task is a name, such as `t5`, or `c5/0/1` for a child task.
// A result has the name of its task. A generator yields several results, its rows, with names such as `t5#12`.
import { createHash } from 'node:crypto';

const pick = (random, ...choices) => choices[Math.floor(random() * choices.length)];

/** Some jobs are so short that the pool is done while the consumer holds one of the first results. */
const perhapsShort = (random) => (random() < 0.25 ? { count: 50, kills: 1 } : {});

/**
 * What each scenario changes in a job. `consumer` takes the results: see child.mjs, and `commandOf` in
 * process.mjs. A job is killed `kills` times, each within `workMs` after the first result of its run.
 * `failureRate` is the share of the attempts to save that fail, until a last run without failures.
 */
const CHANGES = {
  processResult: (random) => ({ consumer: 'processResult', saves: pick(random, 1, 8), ...perhapsShort(random) }),
  iterate: (random) => ({ consumer: 'iterate', ...perhapsShort(random) }),
  saveWith: (random) => ({ consumer: 'saveWith', saves: pick(random, 1, 8), ...perhapsShort(random) }),
  batches: (random) => ({ consumer: 'batches', saves: pick(random, 1, 8), ...perhapsShort(random) }),
  weightedBatches: (random) => ({ consumer: 'weightedBatches', saves: pick(random, 1, 8), ...perhapsShort(random) }),
  failingSaves: (random) => ({
    consumer: pick(random, 'retries', 'retriedBatches', 'secondPool'),
    saves: pick(random, 1, 8),
    failureRate: 0.3,
  }),
  output: () => ({ consumer: 'output', byId: true, syncInterval: 1000 }),
  large(random) {
    const consumer = pick(random, 'processResult', 'iterate', 'saveWith', 'output');
    return { ...CHANGES[consumer](random), count: 30, children: false, long: 'all', kills: 10 };
  },
  segments: (random) => ({ ...CHANGES.large(random), count: 4, yields: true, kills: 5, workMs: 400 }),
  // See changing-job.mjs. Only the command can do without ids.
  incremental(random) {
    const consumer = pick(random, 'saveWith', 'saveWith', 'replay', 'output', 'output');
    const byId = consumer !== 'output' || random() < 0.5;
    return { consumer, byId, incremental: true, children: false, saves: pick(random, 1, 8) };
  },
};

export const SCENARIOS = Object.keys(CHANGES);

/** @param {string} scenario @param {() => number} random */
export const jobOf = (scenario, random) => ({
  scenario,
  count: 2000,
  long: 'some',
  kills: 20,
  workMs: 150,
  children: random() < 0.5,
  size: pick(random, 1, 1, 3),
  isolation: pick(random, 'thread', 'thread', 'process'),
  byId: random() < 0.4,
  ordered: random() < 0.25,
  syncInterval: random() < 0.15 ? 'always' : 1000,
  ...CHANGES[scenario](random),
});

/** Returns random numbers from 0 to 1 that are the same for the same seed. @param {string} seed */
export function randomFrom(seed) {
  let count = 0;
  return () => createHash('sha256').update(`${seed} ${count++}`).digest().readUInt32BE() / 2 ** 32;
}

/** How long a task runs. */
export const runTime = (name) => ((name.length * 7 + name.charCodeAt(0)) % 5) / 8;

/** Tasks whose name begins with `c` have child tasks, some of which have children too. */
export function childrenOf(name) {
  const [first, ...rest] = name.split('/');
  if (!first.startsWith('c') || rest.length > 1 || Number(first.slice(1)) % 3 !== 0) return [];
  return [`${name}/0`, `${name}/1`].slice(0, 2 - rest.length);
}

export const numberOf = (name) => Number(/\d+/.exec(name)?.[0]);

/** A segment holds 8 MiB. So a task with 18 rows of 1 MiB has three segments, and the first is written before row 8. */
export const ROWS = { large: 18, small: 2, afterFirstSegment: 8 };

/** Whether a task yields so many rows that the journal writes them in segments. */
export const hasSegments = (task, { yields }) => Boolean(yields) && numberOf(task) !== 1;

/** Returns the names of the results of a task. */
export function resultNames(task, job) {
  if (!job.yields) return [task];
  return Array.from({ length: hasSegments(task, job) ? ROWS.large : ROWS.small }, (_, row) => `${task}#${row}`);
}

/** Returns the task that has the result with this name. */
export const taskOf = (name) => name.split('#')[0];

/** Returns the result as a string. Long results make it more likely that a kill interrupts a write. */
export function textOf(name, { long }) {
  const isLong = long === 'all' || (long === 'some' && numberOf(name) % 197 === 0);
  return `${name}:`.padEnd(isLong ? (long === 'all' ? 2 ** 20 : 300_000) : 2 * name.length + 1, name);
}

/** Every other result of 1 MB is bytes, unless it is printed. */
export function resultOf(name, job) {
  const text = textOf(name, job);
  return job.long === 'all' && job.consumer !== 'output' && numberOf(name) % 2 === 1 ? Buffer.from(text) : text;
}

/** Returns the name of a result. If the result is wrong, it returns a string that matches no name. */
export function nameIn(result, job) {
  const text = result instanceof Uint8Array ? Buffer.from(result).toString() : String(result);
  const name = text.slice(0, text.indexOf(':'));
  return text === textOf(name, job) ? name : `${JSON.stringify(text.slice(0, 40))} (${text.length} characters)`;
}

export const tasksOf = ({ count, children }) => Array.from({ length: count }, (_, n) => `${children ? 'c' : 't'}${n}`);

/** Returns the names of all tasks, including child tasks. */
export function allNames(job) {
  const names = tasksOf(job);
  for (const name of names) names.push(...childrenOf(name));
  return names;
}

/** Returns the scheduler of a job, and the options that identify its tasks. */
export function streamOf(job) {
  const tasks = tasksOf(job);
  const { byId, ordered } = job;
  return byId ? { scheduler: tasks, ordered } : { scheduler: (from) => tasks.slice(from), ordered };
}
