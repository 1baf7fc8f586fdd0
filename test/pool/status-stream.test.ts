import { NEVER, Subject, VirtualTimeScheduler } from 'rxjs';
import { expect, it } from 'vitest';
import { INITIAL_STATUS, statusStream } from '../../src/pool/status.js';
import type { Phase, PoolStatus } from '../../src/quorum/status.js';

/** Creates a pool whose status the test sets, and watches it in virtual time. */
function watched() {
  const clock = new VirtualTimeScheduler();
  const changed$ = new Subject<void>();
  let status: PoolStatus = { ...INITIAL_STATUS, phase: 'running' };
  const core = {
    get phase(): Phase {
      return status.phase;
    },
    changed$,
    measuring$: NEVER,
    status: () => status,
  };
  const notified: [number, Phase, number][] = [];
  const subscription = statusStream(core, clock).subscribe(({ phase, cancelled }) =>
    notified.push([clock.frame, phase, cancelled]),
  );
  return {
    notified,
    clock,
    subscription,
    change(to: Partial<PoolStatus>): void {
      status = { ...status, ...to };
      changed$.next();
    },
    /** Advances the clock by `ms` and runs only what is due by then. */
    pass(ms: number): void {
      const until = clock.frame + ms;
      clock.maxFrames = until;
      clock.flush();
      clock.frame = until;
    },
  };
}

it('emits the status on subscription, and samples it while it changes', () => {
  const pool = watched();
  pool.change({ cancelled: 1 });
  pool.pass(50);
  pool.change({ cancelled: 2 });
  pool.pass(250);
  pool.change({ cancelled: 3 });
  pool.pass(100);
  expect(pool.notified).toEqual([
    [0, 'running', 0],
    [100, 'running', 2],
    [400, 'running', 3],
  ]);
});

it('emits a phase change immediately, replacing the pending sample', () => {
  const pool = watched();
  pool.change({ cancelled: 1 });
  pool.pass(50);
  pool.change({ phase: 'draining', cancelled: 2 });
  pool.pass(500);
  expect(pool.notified).toEqual([
    [0, 'running', 0],
    [50, 'draining', 2],
  ]);
});

it('keeps emitting after a run fails, until the status is final', () => {
  const pool = watched();
  pool.change({ phase: 'failed' });
  pool.change({ cancelled: 7 });
  pool.pass(30);
  pool.change({ cancelled: 8 });
  pool.pass(1_000);
  pool.change({ cancelled: 9 });
  pool.pass(1_000);
  expect(pool.notified).toEqual([
    [0, 'running', 0],
    [0, 'failed', 0],
    [100, 'failed', 8],
    [1130, 'failed', 9],
  ]);
  expect(pool.clock.actions).toEqual([]);
});

it('leaves no timer once the pool has stopped', () => {
  const pool = watched();
  pool.change({ phase: 'stopped' });
  pool.change({});
  expect(pool.clock.actions).toEqual([]);
});

it('leaves no timer after the last unsubscription', () => {
  const pool = watched();
  pool.change({ cancelled: 1 });
  pool.subscription.unsubscribe();
  pool.pass(1_000);
  expect(pool.notified).toEqual([[0, 'running', 0]]);
});
