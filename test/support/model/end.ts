import { must } from './broken.js';
import type { TaskScript } from './script.js';
import type { World } from './world.js';

/** Checks a world in which no move is due: every worker has ended, and every task has the outcome that its script defines. */
export function checkEnd(world: World): void {
  const facts = () => ({
    said: world.said,
    fates: world.books.fates,
    plan: [...world.plan.feeds.keys()],
    slots: world.crew.slots,
    members: world.workers.map(({ id, member, up }) => [id, member, up]),
  });
  must(world.finished, 'a run that stands still is complete', facts);
  must(world.plan.feeds.size === 0 && world.plan.workers.size === 0, 'nothing is left on the ledger', facts);
  must(
    world.workers.every(({ member }) => member === 'stopped' || member === 'lost'),
    'everybody has reported in',
    facts,
  );
  checkFates(world);
}

/** Checks that every pulled task, and every child of a task that succeeded, exists once and has its outcome. */
function checkFates({ books, feeds, plan }: World): void {
  const open = new Map<string, number>();
  const expect = (script: TaskScript): void => void open.set(script.name, (open.get(script.name) ?? 0) + 1);
  for (const { script, delivered, source } of feeds) {
    must(
      source !== 'finished' || delivered === script.tasks.length,
      'a source is asked until it ends',
      () => delivered,
    );
    script.tasks.slice(0, delivered).forEach(expect);
  }
  books.fates.forEach((fate, id) => {
    if (fate === 'done' && books.begun[id]) books.scripts[id]?.children.forEach(expect);
  });
  for (let id = 0; id < plan.nextTask; id++) {
    const { name } = books.scripts[id] as TaskScript;
    must(books.isSettled(id), 'every task has an outcome', () => name);
    const left = (open.get(name) ?? 0) - 1;
    must(left >= 0, 'no task is there twice', () => name);
    open.set(name, left);
  }
  must(
    [...open.values()].every((left) => left === 0),
    'no task is forgotten',
    () => [...open],
  );
  const { closedFeedCounts } = plan;
  const count = (fate: string): number => books.fates.filter((each) => each === fate).length;
  must(
    closedFeedCounts.done === count('done') &&
      closedFeedCounts.failed === count('failed') &&
      closedFeedCounts.cancelled === count('cancelled'),
    'the totals are right',
    () => closedFeedCounts,
  );
}
