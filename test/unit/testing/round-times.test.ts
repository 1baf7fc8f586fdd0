import fc from 'fast-check';
import { natsPool, serveWorkers } from 'rearguard/nats';
import { inlineNats, inlineWorker } from 'rearguard/testing';
import { map, share, takeUntil, timer, toArray } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { expect, it } from 'vitest';
import { runs } from '../../support/property-runs.js';

it('many machines work in a TestScheduler although many timers are due in one frame', () => {
  const ms = fc.constantFrom(0, 50, 100, 500, 1_000, 1_500);
  const incidents = fc.constantFrom('none', 'kill', 'restart');
  fc.assert(
    fc.property(ms, ms, ms, incidents, fc.constantFrom(undefined, 2_000), (taskMs, delay, at, incident, timeout) => {
      const results: number[][] = [];
      new TestScheduler(() => undefined).run(() => {
        const nats = inlineNats({ delay });
        const pool = { connection: nats, name: 'pool' };
        // RxJS cannot cancel a timer in the frame in which it is due.
        const worker = inlineWorker((n: number) =>
          timer(taskMs).pipe(
            map(() => n),
            share({ resetOnRefCountZero: false }),
          ),
        );
        for (const host of ['ada', 'bob']) serveWorkers({ ...pool, host, size: 1, worker });
        timer(at).subscribe(() => {
          if (incident === 'kill') nats.host('bob').kill();
          if (incident === 'restart') nats.restart(1_000);
        });
        natsPool<number, number>({ ...pool, scheduler: [1, 2, 3], timeout, leaseTimeout: 30_000, ackWait: 30_000 })
          .pipe(toArray(), takeUntil(timer(3_600_001)))
          .subscribe((all) => results.push(all.sort()));
      });
      expect(results).toEqual([[1, 2, 3]]);
    }),
    runs(30),
  );
});
