import * as fc from 'fast-check';
import { BEHAVIOURS, HANGS, KINDS, STRAYS } from './behaviours.mjs';

/** Long enough for a busy machine, and short enough for hundreds of timeouts in one run. */
const TIMEOUT_MS = 400;
const MAX_RUN_CALLS = 0.15;

const chance = (percent) => fc.integer({ min: 1, max: 100 }).map((drawn) => drawn <= percent);
const weighted = (entries) =>
  fc.oneof(...entries.map(([weight, value]) => ({ weight, arbitrary: fc.constant(value) })));

const poolShape = fc.record({
  size: fc.record({ min: fc.integer({ min: 0, max: 2 }), max: fc.integer({ min: 2, max: 4 }) }),
  concurrencyPerWorker: weighted([
    [7, 1],
    [2, 2],
    [1, 3],
  ]),
  queueCapacity: fc.constantFrom(4, 32, 256),
  idleTimeout: fc.constantFrom(5, 50, 200),
  gracePeriod: fc.constantFrom(0, 50),
  recycle: fc.constantFrom(undefined, { maxTasks: 20 }, { maxTasks: 75 }, { maxAge: 400 }),
});

const streamShape = fc.record({
  kind: fc.constantFrom('solve', 'outcomes'),
  source: fc.constantFrom('iterable', 'async iterable'),
  timed: chance(50),
  errors: fc.integer({ min: 1, max: 3 }),
  delay: fc.constantFrom(0, 3, 20),
  maxCrashes: fc.integer({ min: 1, max: 3 }),
  share: fc.integer({ min: 4, max: 16 }),
  slowConsumer: chance(25),
});

/** Draws the behaviours of a faulty task: usually one, sometimes more than the task has attempts. */
const behavioursAmong = (kinds) =>
  weighted([
    [60, 1],
    [25, 2],
    [10, 3],
    [5, 4],
  ]).chain((length) =>
    fc.array(weighted(kinds.map((kind) => [BEHAVIOURS[kind].weight, kind])), { minLength: length, maxLength: length }),
  );

const taskShape = (kinds, rate, isRun) =>
  fc.record({
    behaviours: chance(rate).chain((faulty) => (faulty ? behavioursAmong(kinds) : fc.constant([]))),
    uncloneable: chance(1),
    children: chance(isRun ? 0 : 4).chain((has) => fc.integer({ min: has ? 1 : 0, max: has ? 3 : 0 })),
    aborted: chance(isRun ? 8 : 0),
  });

/**
 * Plans a whole run from a seed: the pool, its streams, and what every task does at every attempt. The same seed gives the same plan.
 *
 * @param {number} seed
 * @param {number} count tasks, children not counted
 * @param {'thread' | 'process'} [isolation] of the workers; processes can also crash
 */
export async function planOf(seed, count, isolation = 'thread') {
  const draw = (arbitrary, numRuns, salt) =>
    fc.sample(arbitrary, {
      seed: Math.imul(seed, 1_000_003) + salt,
      numRuns,
      unbiased: true,
    });
  const [[pool, rate, streamCount, cancelled, strays]] = await draw(
    fc.tuple(
      poolShape,
      fc.integer({ min: 10, max: 30 }),
      fc.integer({ min: 2, max: 4 }),
      fc.option(fc.record({ how: fc.constantFrom('signal', 'unsubscribe'), after: fc.integer({ min: 0, max: 60 }) })),
      chance(50),
    ),
    1,
    0,
  );
  const shapes = await draw(streamShape, streamCount + 1, 1);
  // The last stream may be cancelled midway, so it is small. The calls of `run` are added below.
  shapes[streamCount].share = 2;
  // Tasks run out of memory only in streams without a timeout, and hang only in streams with one: have both.
  shapes[0].timed = false;
  shapes[1].timed = true;
  const total = shapes.reduce((sum, { share }) => sum + share, 0);
  let id = 0;
  const tasksOf = async (share, kinds, isRun, salt) =>
    (await draw(taskShape(kinds, rate, isRun), Math.max(1, Math.round(count * share)), salt)).map((shape) => {
      const own = id++;
      const children = Array.from({ length: shape.children }, () => ({ id: id++, behaviours: [] }));
      // Half of the children have the same behaviours as their parents.
      for (const child of children) if (child.id % 2 === 0) child.behaviours = shape.behaviours;
      return { ...shape, id: own, children };
    });
  const streams = [];
  // One after another, because the tasks are numbered across streams.
  for (const [at, { share, timed, ...shape }] of shapes.entries()) {
    streams.push({
      ...shape,
      timeout: timed ? TIMEOUT_MS : undefined,
      cancel: (at === streamCount && cancelled) || undefined,
      tasks: await tasksOf(((1 - MAX_RUN_CALLS) * share) / total, kindsFor(timed, strays, isolation), false, 2 + at),
    });
  }
  streams.push({
    kind: 'run',
    timeout: TIMEOUT_MS,
    errors: 1,
    maxCrashes: 3,
    tasks: await tasksOf(MAX_RUN_CALLS, kindsFor(true, strays, isolation), true, 100),
  });
  // `oom` is slow and therefore rarely drawn. This ensures that every plan has at least one.
  const [{ tasks }] = streams;
  tasks[tasks.length >> 1].behaviours = ['oom'];
  return structuredClone({ seed, rate, pool: { ...pool, isolation }, streams });
}

/**
 * Returns the behaviours that a stream may draw. Without a timeout a task must not hang. With one, `oom` is left out, because running out
 * of memory may take longer than the timeout. Strays hit other tasks, so only plans without them can predict every outcome exactly.
 */
const kindsFor = (timed, strays, isolation) =>
  KINDS.filter((kind) => {
    if (BEHAVIOURS[kind].onlyIn && BEHAVIOURS[kind].onlyIn !== isolation) return false;
    if (BEHAVIOURS[kind].weight === 0 || (STRAYS.includes(kind) && !strays)) return false;
    return timed ? kind !== 'oom' : !HANGS.includes(kind);
  });
