// The scheduler of each `source` that a plan can draw.
import { Readable } from 'node:stream';
import { batch, fromDemand, pullFrom, type TaskSource, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import * as rx from 'rxjs';
import type { Visit } from './plain-loop.js';
import type { Plan } from './plan.js';
import { pause, type Run } from './run.js';

type Open = (visits: Visit[], run: Run) => TaskSource<Visit>;

export const SCHEDULERS: Record<Plan['source'], Open> = {
  array: (visits) => visits,
  generator: generate,
  async *'async generator'(visits, run) {
    for (const visit of visits) {
      await pause(run.plan.readMs);
      yield read(visit, run);
    }
  },
  'Node stream': (visits, run) => Readable.from(generate(visits, run)),
  from: (visits, run) => rx.from(generate(visits, run)),
  Subject(visits, run) {
    const subject = new rx.Subject<Visit>();
    const later = (visit: Visit) => rx.timer(run.plan.readMs).pipe(rx.map(() => read(visit, run)));
    rx.from(visits).pipe(rx.concatMap(later)).subscribe(subject);
    return subject;
  },
  fromDemand: (visits, run) => onDemand(visits.values(), run),
  polling: (visits, run) => onDemand(poll(visits, run), run),
  'pullFrom, map': (visits, run) => pullFrom(generate(visits, run)).pipe(rx.map((visit) => visit)),
  'pullFrom, batch': (visits, run) => pullFrom(generate(visits, run)).pipe(batch({ count: 3 }), rx.concatAll()),
  pool: (visits, run) => earlierPool(visits, run),
  'pool that replays': (visits, run) => earlierPool(visits, run, 'results'),
  'pool that does not replay': (visits, run) => earlierPool(visits, run, 'none'),
};

function read(visit: Visit, run: Run): Visit {
  run.reach('read');
  // What waits in the buffer of a stream has not been read by the pool.
  if (!run.stoppedBy && run.plan.source !== 'Node stream') run.record('read', [visit.name]);
  return visit;
}

function generate(visits: Visit[], run: Run): IteratorObject<Visit> {
  return visits.values().map((visit) => read(visit, run));
}

/**
 * Queries a table for its first open rows, again and again. A row is open until its task has started. A skipped one
 * never starts, and virtual time stands still during endless repeats, so a row also closes after some queries.
 */
function* poll(visits: Visit[], run: Run): Generator<Visit> {
  const queriesLeft = new Map(visits.map((visit) => [visit, 4]));
  while (queriesLeft.size > 0) {
    for (const [visit, left] of [...queriesLeft].slice(0, 3)) {
      yield visit;
      if (left === 1 || run.lines('started').includes(visit.name)) queriesLeft.delete(visit);
      else queriesLeft.set(visit, left - 1);
    }
  }
}

function onDemand(visits: Iterator<Visit, unknown>, run: Run): TaskSource<Visit> {
  const { readMs } = run.plan;
  // A short page ends in `undefined`.
  const query = (count: number) => Array.from({ length: Math.min(count, 100) }, () => visits.next().value as Visit);
  const answer = (count: number) => rx.from(query(count)).pipe(readMs ? rx.delay(readMs) : rx.identity);
  return fromDemand((demand$) =>
    demand$.pipe(
      rx.concatMap(answer),
      rx.takeWhile(Boolean),
      rx.map((visit) => read(visit, run)),
    ),
  );
}

function earlierPool(visits: Visit[], run: Run, replay?: 'results' | 'none'): TaskSource<Visit> {
  const pool$ = workerPool({
    scheduler: (from: number) => generate(visits.slice(from), run),
    worker: inlineWorker((visit: Visit) => visit),
    size: 1,
    queueCapacity: 2,
    ordered: true,
    journal: replay && fileJournal(run.pathOf('earlier'), { replay, force: true }),
  });
  run.pools.push(pool$);
  return pool$;
}
