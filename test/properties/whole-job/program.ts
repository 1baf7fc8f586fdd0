// Turns a plan into the program that a user would write, on inline workers.
import * as rearguard from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import * as rx from 'rxjs';
import { wait } from '../../support/fake-time.js';
import { runNeighbour, solveForNeighbour } from './neighbour.js';
import { failsForGood, failureOf, inputOf, type Line, sparedOf } from './plain-loop.js';
import type { Plan } from './plan.js';
import { pause, type Run } from './run.js';
import { SCHEDULERS } from './schedulers.js';
import { BROKEN, firstIn, keyOf, solverOf, type Task } from './solver.js';

const { batch, createPool, mapAsync, pullFrom, saveWith, solveWith, workerPool } = rearguard;

type Options = rearguard.SolveOptions<Task, Line[]> & rearguard.OutcomesOption;

export async function program(run: Run): Promise<void> {
  const { plan } = run;
  const scheduler = schedulerOf(run);
  const solve = solverOf(run);
  const { neighbour } = plan;
  const worker = inlineWorker<Task, Line[]>(
    (task, context) =>
      neighbour && typeof task === 'number' ? (solveForNeighbour(task, neighbour) as never) : solve(task, context),
    {},
    { faults: run.planned?.crashes },
  );
  if (plan.api === 'workerPool') {
    const pool$ = workerPool({ scheduler, worker, ...plan.pool, ...optionsOf(run) });
    run.pools.unshift(pool$);
    return consume(pool$, run);
  }
  const tasks$ = toObservable(scheduler);
  if (plan.api === 'solveWith(worker)') {
    return consume(tasks$.pipe(solveWith(worker, { ...plan.pool, ...optionsOf(run) })), run);
  }
  const pool = createPool(worker, plan.pool);
  run.pools.unshift(pool);
  const neighbourEnded = neighbour && runNeighbour(run, pool as never, neighbour);
  return consume(tasks$.pipe(solveWith(pool, optionsOf(run))), run).finally(() => neighbourEnded);
}

const toObservable = <T>(scheduler: rearguard.Scheduler<T>): rx.Observable<T> =>
  rx.isObservable(scheduler) ? (scheduler as rx.Observable<T>) : pullFrom(scheduler);

function schedulerOf(run: Run): rearguard.Scheduler<Task> {
  const { plan } = run;
  const open = (from: number): rearguard.TaskSource<Task> => {
    const source = SCHEDULERS[plan.source](inputOf(plan, run.index).slice(from), run);
    return plan.batch ? toObservable(source).pipe(batch(plan.batch)) : source;
  };
  return plan.isInFunction ? open : open(0);
}

function optionsOf(run: Run): Options {
  const { options, saveMs } = run.plan;
  const { journal, outcomes, deadLetters } = options;
  const callback = async (lines: Line[]): Promise<void> => {
    run.reach('callback');
    await pause(saveMs);
    run.record('saved', lines);
  };
  // The first of these options that is set saves the failures: `outcomes`, `deadLetters`, `onOutcome`.
  const onOutcome = (outcome: rearguard.Outcome<Task, Line[]>) =>
    callback(outcome.status === 'failed' && !outcomes && !deadLetters ? linesIn(outcome, run) : []);
  const onInterrupted = (reason: Error): void => {
    run.error = reason;
  };
  return {
    ...options,
    journal:
      journal &&
      fileJournal(run.pathOf('job'), {
        ...journal,
        id: journal.id && ((task: Task) => firstIn(task).name),
        retryFailed: journal.retryFailed === 'in the last run' ? !run.planned : journal.retryFailed && true,
      }),
    key: options.key && ((task) => keyOf(firstIn(task).page)),
    priority: options.priority && ((task) => firstIn(task).page % 2),
    distinct: options.distinct && ((task) => firstIn(task).page),
    // The last run must be able to succeed.
    maxFailuresInARow: run.planned && options.maxFailuresInARow,
    deadLetters: deadLetters && ((letter) => callback(outcomes ? [] : linesIn(letter, run))),
    onOutcome: options.onOutcome && onOutcome,
    processResult: options.processResult && ((lines) => callback([]).then(() => lines)),
    onProgress: options.onProgress && (() => run.reach('callback')),
    onInterrupted: options.onInterrupted && onInterrupted,
    signal: run.planned?.stop.how === 'abort' ? run.controller.signal : undefined,
  };
}

/** Returns the lines of whatever reaches a step: results, outcomes, failures, or arrays of these. */
function linesIn(value: unknown, run: Run): Line[] {
  if (typeof value === 'string') return [value];
  if (Array.isArray(value)) return value.flatMap((each) => linesIn(each, run));
  const { task, result, error } = value as { task: Task; result?: unknown; error?: Error };
  if (!error) return linesIn(result, run);
  if (error.name !== 'TaskTimeoutError' && !error.message.endsWith(BROKEN)) return [`${firstIn(task).name} ${error}`];
  if (!Array.isArray(task)) return [failureOf(task)];
  // Which rows share the failure of a batch depends on the grouping, so the innocent ones are told apart.
  return task.map((visit) => (failsForGood(run.plan, visit, run.index) ? failureOf(visit) : sparedOf(visit)));
}

/** The operators that a journal can follow. All of these keep the order. */
const STEPS: Record<
  Plan['steps'][number],
  (toLines: (value: unknown) => Line[]) => rx.OperatorFunction<unknown, unknown>
> = {
  map: (toLines) => rx.map(toLines),
  mapAsync: () => mapAsync((value) => wait(3).then(() => value), { concurrency: 2, ordered: true }),
  batch: () => batch({ count: 3 }),
  'batch by time': () => batch({ count: 5, time: 10 }),
  bufferCount: () => rx.bufferCount(2),
  concatAll: (toLines) => rx.pipe(rx.map(toLines), rx.concatAll()),
  solveWith(toLines) {
    const echo = inlineWorker((lines: Line[]) => lines);
    return rx.pipe(rx.map(toLines), solveWith(echo, { size: 1, ordered: true, queueCapacity: 2 }));
  },
};

async function consume(results$: rx.Observable<unknown>, run: Run): Promise<void> {
  const { steps, consumer, saveMs } = run.plan;
  const toLines = (value: unknown) => linesIn(value, run);
  const values$ = steps.reduce((earlier$, step) => earlier$.pipe(STEPS[step](toLines)), results$);
  const save = (value: unknown) => {
    const lines = toLines(value);
    run.record('emitted', lines);
    run.reach('save');
    // Saves that run at once end out of order.
    const saving = consumer === 'subscribe' ? undefined : pause(saveMs * (1 + (run.log.length % 2)));
    return saving ? saving.then(() => run.record('saved', lines)) : run.record('saved', lines);
  };
  if (consumer === 'subscribe') return values$.pipe(rx.takeUntil(run.left$)).forEach(save);
  if (consumer === 'for await') {
    for await (const value of pullFrom(values$.pipe(rx.takeUntil(run.left$)))) await save(value);
    return;
  }
  const concurrency = consumer === 'saveWith' ? 1 : 3;
  return values$.pipe(saveWith(save, { concurrency }), rx.takeUntil(run.left$)).forEach(rx.noop);
}
