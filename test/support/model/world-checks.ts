import { ABANDONED } from '../../../src/dispatch/plan/model/plan-state.js';
import { hasReadyFeed } from '../../../src/dispatch/plan/rules/ready-tasks.js';
import { must } from './broken.js';
import { tasksOf } from './copy-plan.js';
import { leasesOf, unbegun } from './worker-model.js';
import type { World } from './world.js';

/** Checks what must hold when the verdict is `stop` or `complete`: no work is left anywhere. Uses the books, not the ledger. */
export function checkVerdict({ said, feeds, plan, books, timers, workers, crew }: World): void {
  const facts = () => ({ said, feeds: feeds.map(({ phase, source }) => [phase, source]), fates: books.fates });
  const sourcesAreClosed = feeds.every(({ phase, source }) => phase === 'new' || source !== 'open');
  must(sourcesAreClosed, 'nobody goes while a source is open', facts);
  for (let task = 0; task < plan.nextTask; task++)
    must(books.isSettled(task), 'nobody goes while a task is left', facts);
  must(timers.length === 0, 'nobody goes while a retry is due', facts);
  for (const worker of workers) {
    for (const { task } of leasesOf(worker)) {
      must(books.isSettled(task), 'nobody goes while a task or its children are on the way', facts);
    }
  }
  const reportedIn = said === 'stop' ? ['idle', 'stopped', 'lost'] : ['stopped', 'lost'];
  // A solver that continues with a cancelled task may never be idle again, so the pool does not wait for it.
  const isForced =
    said === 'stop' && [...plan.workers.values()].some(({ openLeases }) => openLeases.includes(ABANDONED));
  for (const { member } of workers) {
    const mayGo = member === undefined || reportedIn.includes(member) || isForced;
    must(mayGo, `nobody is passed over at ${said}`, () => member);
  }
  must(said !== 'complete' || crew.isEmpty, 'no completion while a worker is there or due', facts);
  const everythingIsTaken = feeds.every(({ phase }) => phase !== 'open');
  must(said !== 'complete' || everythingIsTaken, 'no completion before the last result is taken', facts);
}

/** Checks what must hold between two steps. */
export function checkWorld(world: World): void {
  checkLeases(world);
  checkNobodyWaits(world);
  checkRetried(world);
  for (const { id, script, backlog, cut, early, untold } of world.feeds) {
    const entry = world.plan.feeds.get(id);
    if (!entry || cut) continue;
    must(entry.untold === untold, 'failures that wait are counted', () => ({ id, untold, is: entry.untold }));
    let waiting = script.consumer === 'slow' ? backlog : 0;
    for (const { count } of early.values()) waiting += count;
    must(entry.unconsumed === waiting, 'results not taken are counted', () => ({ id, waiting, is: entry.unconsumed }));
  }
}

/** Checks that no task waits behind another while a free worker could begin it. Exceptions: the task is being taken back, or its worker should reach it soon and the pool will check again. */
function checkNobodyWaits({ plan, workers, script: { concurrency } }: World): void {
  const crew = [...plan.workers.values()];
  const free = crew.find(
    ({ accepting, runsSuspect, unanswered }) => accepting && !runsSuspect && unanswered < concurrency,
  );
  if (!free || plan.paused || plan.wakeAt !== undefined) return;
  if (crew.some(({ pendingRevocations, isTerminating }) => pendingRevocations > 0 && !isTerminating)) return;
  // A rest may ask a worker again before it has answered. The ledger then counts only until the first answer.
  if (workers.some(({ down }) => down.some(({ type }) => type === 'return'))) return;
  if (workers.some(({ up }) => up.some(({ type }) => type === 'returned'))) return;
  for (const worker of workers) {
    const entries = plan.workers.get(worker.id);
    if (!entries || entries.isTerminating || entries.unanswered <= concurrency) continue;
    const waiting = unbegun(worker).filter(
      ({ lease }) => entries.openLeases[lease - entries.firstOpenLease] !== ABANDONED,
    );
    const facts = () => ({ worker: worker.id, waiting: waiting.map(({ lease }) => lease), free: free.id });
    must(waiting.length === 0 || hasReadyFeed(plan), 'no task waits behind another while somebody is free', facts);
  }
}

/** Checks that every failed attempt is counted as retried, except the last attempt of a failed task. */
function checkRetried({ plan, books }: World): void {
  const repeats = books.repeats.slice();
  for (const task of tasksOf(plan)) repeats[task.feed] = (repeats[task.feed] ?? 0) + task.attempts;
  let over = repeats.reduce((sum, count) => sum + (count ?? 0), 0);
  for (const { id, retried } of plan.feeds.values()) {
    must(retried === (repeats[id] ?? 0), 'repeated attempts are counted', () => ({ id, retried, repeats }));
    over -= retried;
  }
  must(
    plan.closedFeedCounts.retried === over,
    'repeated attempts of feeds that are over are counted',
    () => plan.closedFeedCounts,
  );
}

/** Checks that each lease in the ledger is in exactly one place: none is lost on the way, and none exists twice. */
function checkLeases({ workers, plan, script: { echoes } }: World): void {
  for (const worker of workers) {
    const { id, phase, crew, linked, inHand, ending } = worker;
    const entries = plan.workers.get(id);
    const isListening = crew === 'ready' || crew === 'retiring';
    const held = leasesOf(worker);
    const facts = () => ({ worker: id, phase, held: held.map(({ lease }) => lease), unanswered: entries?.unanswered });
    const leases = new Set<number>();
    must(
      !entries || !isListening || entries.accepting === (crew === 'ready' && !ending),
      'a worker that is to go takes nothing',
      facts,
    );
    must(!entries || !isListening || entries.isTerminating === ending, 'the ledger knows who is being ended', facts);
    must(
      !linked || echoes > 0 || inHand === (entries?.unanswered ?? 0),
      'ledger and crew agree on what a worker has in hand',
      facts,
    );
    let suspects = 0;
    for (const { lease, suspect } of held) {
      const entry = entries?.openLeases[lease - entries.firstOpenLease];
      must(entry !== undefined, 'what a worker has is in the ledger', facts);
      if (suspect && entry !== ABANDONED) suspects++;
      leases.add(lease);
    }
    must(leases.size === held.length, 'a lease is in one place', facts);
    must(
      phase === 'gone' || held.length === (entries?.unanswered ?? 0),
      'what the ledger says a worker has, it has',
      facts,
    );
    must(suspects === 0 || held.length === 1, 'a suspect has nobody beside it', facts);
  }
}
