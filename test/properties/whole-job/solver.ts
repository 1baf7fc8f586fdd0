// The solver of the job, which does what the plan says for each page.
import { RetryAfterError } from 'rearguard';
import type { Solve, TaskContext } from 'rearguard/testing';
import { noop } from 'rxjs';
import { wait } from '../../support/fake-time.js';
import { childrenOf, failsForGood, type Line, pageOf, rowsOf, type Visit } from './plain-loop.js';
import { pause, type Run } from './run.js';

/** A batch is solved like its most troublesome row, and gives the lines of all. */
export type Task = Visit | Visit[];

export const BROKEN = 'the page is broken';

export const visitsIn = (task: Task): Visit[] => [task].flat();
export const firstIn = (task: Task): Visit => visitsIn(task)[0] as Visit;
export const keyOf = (page: number): number => page % 3;

export function solverOf(run: Run): Solve<Task, Line[]> {
  const { plan } = run;
  const runningKeys: number[] = [];
  return (task: Task, context: TaskContext<Task>) => {
    const visits = visitsIn(task);
    const isFirstAttempt = context.attempt === 1;
    const failsOnce = ({ page }: Visit) => isFirstAttempt && (pageOf(plan, page).fails ?? 'always') !== 'always';
    const failing = visits.find((visit) => failsForGood(plan, visit, run.index)) ?? visits.find(failsOnce);
    const visit = failing ?? firstIn(task);
    const { ms, rows, fails, failsBy } = pageOf(plan, visit.page);
    const lines = visits.flatMap((each) => rowsOf(plan, each, failing !== undefined));

    if (isFirstAttempt) for (const { name } of visits) run.record('started', [name]);
    const key = keyOf(visit.page);
    runningKeys.push(key);
    run.mostOfOneKey = Math.max(run.mostOfOneKey, runningKeys.filter((each) => each === key).length);
    // A thread could not stop its pool synchronously.
    queueMicrotask(() => run.reach('solve'));
    context.reportProgress(0);

    const work = (): Promise<void> | undefined => {
      if (!failing || failsBy === 'throwing') return pause(ms);
      return failsBy === 'hanging' ? wait(5_000, context.signal) : new Promise(noop);
    };
    const end = (): Line[] => {
      runningKeys.splice(runningKeys.indexOf(key), 1);
      for (const child of childrenOf(plan, visit)) context.enqueue(child);
      if (!failing) return lines;
      throw fails === 'with Retry-After' ? new RetryAfterError(25) : new Error(BROKEN);
    };
    async function* stream(): AsyncGenerator<Line[]> {
      for (const line of lines) {
        await pause(ms);
        yield [line];
      }
      await work();
      end();
    }
    return rows === undefined ? (work()?.then(end) ?? end()) : stream();
  };
}
