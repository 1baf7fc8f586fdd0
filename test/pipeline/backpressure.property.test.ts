import fc from 'fast-check';
import { createPool, mapAsync, pullFrom, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { TaskContext } from 'rearguard/worker';
import { concatMap, from, identity, lastValueFrom, type Observable, range, tap } from 'rxjs';
import { expect, test } from 'vitest';
import {
  arbitraryPipe,
  mix,
  OPERATORS,
  type Pipe,
  type Stage,
  type Step,
  several,
} from '../support/model/arbitrary-pipe.js';
import { after, inFakeTime } from '../support/model/fake-time.js';
import { runs, scaled } from '../support/property-runs.js';
import { iterateOn, solveOn } from '../support/solve-on.js';
import { useByteLimits } from '../support/stream-tuning.js';

/** A stage pauses its upstream at the latest when this many unrequested values are buffered. */
const HIGH_MARK = 16;

/** Takes the values one at a time, in 10 ms each. */
async function takeSlowly<V>(values$: Observable<V>, end: Pipe['end'], took: (value: V) => void): Promise<void> {
  const take = (value: V): Promise<void> => after(10).then(() => took(value));
  if (end === 'mapAsync') await lastValueFrom(values$.pipe(mapAsync(take)), { defaultValue: undefined });
  else for await (const value of pullFrom(values$)) await take(value);
}

const resultsOf = ({ most }: Stage, n: number): number[] => (most ? several(mix(n), most) : [mix(n)]);

function solverOf(stage: Stage): (n: number) => number | Promise<number> | AsyncIterable<number> {
  const msOf = (n: number): number => stage.ms[n % stage.ms.length] as number;
  if (!stage.most) return (n) => (msOf(n) > 0 ? after(msOf(n)).then(() => mix(n)) : mix(n));
  return async function* (n) {
    for (const result of resultsOf(stage, n)) {
      if (msOf(result) > 0) await after(msOf(result));
      yield result;
    }
  };
}

/** A part of the pipe as plain RxJS, and how many values the real one may hold before and after its work. */
interface Part {
  readonly plain: Step;
  readonly inputs: number;
  readonly outputs: number;
}

/** Such operators leave only the soft limit of 1,024 values, which these short pipes never reach. */
const hidesSource = (name: string, operators: Pipe['head']): boolean =>
  name === 'share' || (name === 'observeOn' && operators.some((each) => ['defer', 'endWith'].includes(each.name)));

function partsOf({ head, stages, shared, end }: Pipe): Part[] {
  const ofOperators = (operators: Pipe['head']): Part[] =>
    operators.map(({ name, k }) => ({
      plain: name === 'observeOn' ? identity : OPERATORS[name](k),
      // The first value passes, even if `startWith` has filled the next stage.
      inputs: name === 'startWith' ? 1 : hidesSource(name, operators) ? Infinity : 0,
      outputs: 0,
    }));
  const ofStage = (stage: Stage): Part[] => {
    const { size, concurrencyPerWorker, queueCapacity } = stage.kind === 'shared pool' ? shared : stage.poolOptions;
    const isPool = stage.kind !== 'mapAsync';
    const inputs = HIGH_MARK + size * concurrencyPerWorker + (isPool ? queueCapacity : 0);
    const results = size * concurrencyPerWorker + (isPool ? queueCapacity : 0);
    // The pause comes only when `observeOn` has passed on a value. By then the stage has emitted all that it held.
    const bursts = stage.after.filter(({ name }) => name === 'observeOn').length;
    const plain = concatMap((n: number) => resultsOf(stage, n));
    return [{ plain, inputs, outputs: results * (1 + bursts) }, ...ofOperators(stage.after)];
  };
  // The loop has `pullFrom` before it.
  const inputs = (HIGH_MARK + 1) * (end === 'for await' ? 2 : 1);
  return [...ofOperators(head), ...stages.flatMap(ofStage), { plain: identity, inputs, outputs: 0 }];
}

/** Returns how many inputs a stage may have finished if it can buffer `outputs` unconsumed values. */
function mayBeDone(needs: readonly number[], taken: number, outputs: number): number {
  if (taken + outputs === 0) return 0;
  const inOrder = needs[taken + outputs - 1] ?? Infinity;
  // A generator may still run while later ones end. Those that end without a result take no room.
  const ahead = [...new Set(needs.slice(taken))].slice(0, outputs).filter((need) => need > inOrder);
  return (ahead.at(-1) ?? inOrder) - ahead.length;
}

/**
 * Runs the pipeline without pools. Returns its values, and how far the source may be ahead of the consumer at each of
 * them.
 */
function reference(pipe: Pipe): { values: number[]; mayPull: (taken: number) => number } {
  let values = Array.from({ length: pipe.count }, (_, n) => n);
  let mayPull: (taken: number) => number = identity;
  for (const { plain, inputs, outputs } of partsOf(pipe)) {
    const [source$, earlier] = [from(values), mayPull];
    /** For each output, the number of inputs that it needs. */
    const needs: number[] = [];
    let read = 0;
    values = [];
    plain(source$.pipe(tap(() => read++))).subscribe((value) => {
      values.push(value);
      needs.push(read);
    });
    mayPull = (taken) => earlier(mayBeDone(needs, taken, outputs) + inputs);
  }
  return { values, mayPull };
}

/** Runs the real pipe. Returns its values, and how many had been taken at each pull. */
async function run({ count, isAsync, head, stages, shared, end }: Pipe) {
  const values: number[] = [];
  const takenAtPull: number[] = [];
  function* numbers() {
    for (let n = 0; n < count; n++) {
      takenAtPull.push(values.length);
      yield n;
    }
  }
  async function* later() {
    yield* numbers();
  }
  const solvers = Object.fromEntries(stages.map((stage, at) => [`stage${at}`, solverOf(stage)]));
  const pool = createPool(inlineWorker(solvers), shared);
  const stepOf = (stage: Stage, at: number): Step => {
    const { kind, poolOptions, most } = stage;
    const options = { ordered: true };
    const solve = solverOf(stage);
    const worker = inlineWorker<number, number>(solve);
    if (kind === 'shared pool') return solveWith(pool.solver(`stage${at}`), { ...options }) as Step;
    if (kind === 'solveWith') return solveWith(worker, { ...options, ...poolOptions });
    if (kind === 'workerPool') return (scheduler) => workerPool({ ...options, ...poolOptions, scheduler, worker });
    const project = async (n: number) => solve(n) as number;
    const settings = { ordered: true, concurrency: poolOptions.size * poolOptions.concurrencyPerWorker };
    return most ? mapAsync((n) => from(solve(n) as AsyncIterable<number>), settings) : mapAsync(project, settings);
  };
  const stepsOf = (operators: Pipe['head']): Step[] => operators.map(({ name, k }) => OPERATORS[name](k));
  const steps = [...stepsOf(head), ...stages.flatMap((stage, at) => [stepOf(stage, at), ...stepsOf(stage.after)])];
  const source$: Observable<number> = pullFrom(isAsync ? later : numbers);
  const piped$ = steps.reduce((values$, step) => step(values$), source$);
  await takeSlowly(piped$, end, (value) => values.push(value));
  await pool.close();
  return { values, takenAtPull };
}

/** In the first stage, a task without results finishes while the previous task is still emitting its three. */
const EMPTY_TASK_OVERTAKES: Pipe = {
  count: 250,
  isAsync: false,
  head: [{ name: 'pairwise', k: 3 }],
  stages: [
    { kind: 'shared pool', most: 3, ms: [0, 1], after: [{ name: 'skip', k: 3 }] },
    { kind: 'workerPool', most: undefined, ms: [3], after: [{ name: 'windowCount', k: 2 }] },
  ].map((stage) => ({ ...stage, poolOptions: { size: 1, concurrencyPerWorker: 2, queueCapacity: 5 } }) as Stage),
  shared: { size: 1, concurrencyPerWorker: 2, queueCapacity: 12 },
  end: 'mapAsync',
};

test('a pipeline of ordered stages emits the same values as without pools, completes, and has bounded read-ahead', async () => {
  let limited = 0;
  await fc.assert(
    fc.asyncProperty(arbitraryPipe, async (pipe) => {
      const expected = reference(pipe);
      const { values, takenAtPull } = await inFakeTime(() => run(pipe));
      expect(values).toEqual(expected.values);
      const tooEarly = takenAtPull.findIndex((taken, pulled) => pulled >= expected.mayPull(taken));
      expect(tooEarly, `pulled although the bound is ${expected.mayPull(takenAtPull[tooEarly] ?? 0)}`).toBe(-1);
      if (expected.mayPull(0) < pipe.count) limited++;
    }),
    // Shrinking a pipeline takes minutes.
    { ...runs(120), examples: [[EMPTY_TASK_OVERTAKES]], endOnFailure: true },
  );
  // A bound above the number of values proves nothing.
  expect(limited).toBeGreaterThan(scaled(30));
});

const arbitraryStream = fc.record({
  tasks: fc.array(
    fc.record({
      /** The length of each result. Only a generator yields more than the first. */
      sizes: fc.array(fc.constantFrom(0, 10, 300, 5000), { maxLength: 6 }),
      key: fc.nat(2),
      ms: fc.constantFrom(0, 0, 1, 30),
      /** For each attempt that fails, the number of results before that. */
      failures: fc.array(fc.nat(3), { maxLength: 2 }),
      isGenerator: fc.boolean(),
    }),
    { minLength: 4, maxLength: 20, size: 'max' },
  ),
  size: fc.integer({ min: 1, max: 3 }),
  concurrencyPerWorker: fc.integer({ min: 1, max: 2 }),
  maxBytes: fc.constantFrom(1, 100, 1000, 8000),
  queueCapacity: fc.constantFrom(1, 3, 1024),
  ordered: fc.boolean(),
  keyed: fc.boolean(),
  delay: fc.constantFrom(0, 15),
  end: fc.constantFrom('mapAsync', 'for await', 'iterate', 'processResult'),
});

test('a stream delivers all its results, however low the byte limit is', async () => {
  await fc.assert(
    fc.asyncProperty(arbitraryStream, async ({ tasks, size, concurrencyPerWorker, keyed, delay, end, ...limits }) => {
      useByteLimits({ results: limits.maxBytes });
      const taskAt = (at: number) => tasks[at] as (typeof tasks)[number];
      const textsOf = (at: number): string[] => {
        const { sizes, isGenerator } = taskAt(at);
        return (isGenerator ? sizes : [sizes[0] ?? 0]).map((length, part) => `${at}.${part} `.padEnd(length));
      };
      const failed = tasks.map(() => 0);
      async function* generate(at: number, { signal }: TaskContext) {
        const { ms, failures } = taskAt(at);
        const last = failures[failed[at] as number];
        for (const text of textsOf(at).slice(0, last)) {
          if (ms > 0) await after(ms);
          yield text;
        }
        if (last === undefined || signal.aborted) return;
        (failed[at] as number)++;
        throw new Error('try again');
      }
      const only = async (texts: AsyncIterable<string>): Promise<string> => {
        let last = '';
        for await (last of texts);
        return last;
      };
      const worker = inlineWorker<number, string>((at, context) =>
        taskAt(at).isGenerator ? generate(at, context) : only(generate(at, context)),
      );
      const options = {
        ordered: limits.ordered,
        retry: { count: 2, delay },
        ...(keyed && { key: (at: number) => taskAt(at).key }),
      };
      const names: string[] = [];
      const took = (text: string): void => void names.push(text.trim());
      const take = (text: string): Promise<void> => after(10).then(() => took(text));
      await inFakeTime(async () => {
        const pool = createPool(worker, { size, concurrencyPerWorker, queueCapacity: limits.queueCapacity });
        const all$ = range(tasks.length);
        if (end === 'iterate') for await (const text of iterateOn(pool, all$, options)) await take(text);
        else if (end === 'processResult')
          await solveOn(pool, all$, { ...options, processResult: take }).forEach(identity);
        else await takeSlowly(solveOn(pool, all$, options), end, took);
        await pool.close();
      });
      const expected = tasks.flatMap((_, at) => textsOf(at).map((text) => text.trim()));
      // Sorting by task keeps the order of the results of each.
      const byTask = (one: string, other: string): number => Number.parseInt(one, 10) - Number.parseInt(other, 10);
      // `processResult` is called as results arrive.
      expect(limits.ordered && end !== 'processResult' ? names : names.sort(byTask)).toEqual(expected);
    }),
    runs(200),
  );
});
