import 'zone.js';
import 'zone.js/plugins/fake-async-test';
import 'zone.js/plugins/zone-patch-message-port';
import { createPool, mapAsync, pullFrom, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, noop, tap, toArray } from 'rxjs';

const { Zone } = globalThis;
const worker = () => new Worker('/echo.worker.js', { type: 'module' });
const ended = (values$) => values$.forEach(noop).catch(noop);

/** Returns the names of the callbacks that were called in each zone. */
export async function callbacksByZone() {
  const seen = {};
  const note = (name) => (value) => {
    seen[Zone.current.name] = [...new Set(seen[Zone.current.name]).add(name)].sort();
    return value;
  };
  const inZone = (name, work) => Zone.root.fork({ name }).run(work);
  const observe = (values$) =>
    ended(values$.pipe(tap({ next: note('next'), error: note('error'), complete: note('complete') })));
  function* tasks() {
    for (let task = 0; task < 5000; task++) yield note('scheduler')(task);
  }
  const onProgress = note('onProgress');
  const retry = { count: 1, delay: 1, shouldRetry: note('retry') };
  const options = {
    onProgress,
    retry,
    processResult: note('processResult'),
    onOutcome: note('onOutcome'),
    deadLetters: { next: note('deadLetters') },
  };
  const pool = inZone('owner', () => createPool(() => note('factory')(worker()), { size: 1 }));
  const shared$ = workerPool({ scheduler: [1, 2], worker, size: 1 });
  void inZone('status', () => observe(pool.status$));
  inZone('quorum', () => pool.quorum$.subscribe(note('next')));
  await Promise.all([
    inZone('options', () => observe(pullFrom(['report', 'fail']).pipe(solveWith(pool, options)))),
    inZone('failure', () => observe(pullFrom(['fail']).pipe(solveWith(pool)))),
    inZone('first', () => observe(shared$)),
    inZone('second', () => observe(shared$)),
    inZone('pipe', () =>
      observe(
        pullFrom(tasks).pipe(
          tap(note('pulled')),
          solveWith(pool),
          tap(note('between')),
          solveWith(worker, { size: 1 }),
          mapAsync(note('mapAsync')),
        ),
      ),
    ),
    inZone('run', () => pool.run('report', { onProgress }).then(note('then'))),
    inZone('events', () => observe(pool.runWithProgress$('report'))),
    inZone('rejection', () => pool.run('fail', { retry }).catch(note('catch'))),
    inZone('loop', async () => {
      for await (const _ of pullFrom([1, 2]).pipe(solveWith(pool))) note('body')();
    }),
  ]);
  await inZone('crash', () => observe(pullFrom(['crash']).pipe(solveWith(pool, { maxCrashes: 2 }))));
  await pool.close();
  return seen;
}

/** Returns the timers and listeners that a pool adds to the zone in which it is used. */
export async function tasksInZone() {
  const sources = new Set();
  const zone = Zone.root.fork({
    name: 'app',
    onScheduleTask(delegate, _current, target, task) {
      if (task.type !== 'microTask') sources.add(task.source);
      return delegate.scheduleTask(target, task);
    },
  });
  await zone.run(async () => {
    const pool = createPool(worker, { size: { min: 0, max: 1 }, gracePeriod: 1 });
    pool.status$.subscribe();
    await pool.run('fail', { retry: { count: 1, delay: 1 } }).catch(noop);
    await pool.run('hang', { timeout: 10 }).catch(noop);
    await lastValueFrom(pullFrom(Array(5000).keys()).pipe(mapAsync(String), solveWith(pool)));
    await pool.close();
  });
  return [...sources];
}

/** Counts how often the zone that has opened a pool is entered while the pool is used elsewhere. */
export async function entriesOfOwner() {
  let entries = 0;
  const zone = Zone.root.fork({
    name: 'owner',
    onInvoke(delegate, _current, ...call) {
      entries++;
      return delegate.invoke(...call);
    },
    onInvokeTask(delegate, _current, ...call) {
      entries++;
      return delegate.invokeTask(...call);
    },
  });
  const pool = zone.run(() => createPool(worker, { size: 1 }));
  await pool.waitUntilReady();
  entries = 0;
  await lastValueFrom(pullFrom([1, 2, 'report']).pipe(solveWith(pool, { ordered: true }), toArray()));
  await pool.close();
  return entries;
}

/** Returns the result of a retried task of an inline worker, before and after its virtual time has come. */
export function resultsInFakeAsync() {
  const time = new Zone.FakeAsyncTestZoneSpec('test');
  return Zone.root.fork(time).run(() => {
    let result = 'pending';
    const pool = createPool(
      inlineWorker((task, { attempt }) => {
        if (attempt === 1) throw new Error('not yet');
        return task;
      }),
      { size: 1 },
    );
    void pool.run('solved', { retry: { count: 1, delay: 1000 } }).then((value) => {
      result = value;
    });
    return [999, 1].map((ms) => {
      time.tick(ms);
      return result;
    });
  });
}
