import { inlineWorker } from 'rearguard/testing';
import { BehaviorSubject } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { MemberState } from '../../../src/base/contract/quorum.js';
import { workerPool } from '../../../src/pool/api/worker-pool.js';
import { PoolEngine } from '../../../src/pool/pool-engine.js';
import { quorumOf } from '../../../src/quorum/members.js';
import { latest } from '../../support/mission.js';
import { waitFor } from '../../support/wait-for.js';

const quorum = (state: MemberState) => quorumOf([{ id: 'worker-1', kind: 'worker', state }]);

/** Runs one task in a pool whose quorum says what the test wants. */
function runWithLie(state: MemberState, teardown = async (): Promise<void> => undefined) {
  const lie$ = new BehaviorSubject(quorum(state));
  const spy = vi.spyOn(PoolEngine.prototype, 'quorum$', 'get').mockReturnValue(lie$);
  onTestFinished(() => spy.mockRestore());
  const pool$ = workerPool({ scheduler: [1], worker: inlineWorker((n: number) => n, { teardown }), size: 1 });
  const complete = vi.fn();
  pool$.subscribe({ complete });
  return { lie$, complete, trueState: () => latest(pool$.status$).workers[0]?.state };
}

it('completes while a worker is still there if the quorum says that all have stopped', async () => {
  let endTeardown = (): void => undefined;
  const teardown = new Promise<void>((resolve) => (endTeardown = resolve));
  const { complete, trueState } = runWithLie('stopped', () => teardown);
  await waitFor(() => expect(trueState()).toBe('stopping'));
  expect(complete).toHaveBeenCalledOnce();
  endTeardown();
  await waitFor(() => expect(trueState()).toBe('stopped'));
});

it('does not complete after the last worker is gone until the quorum says so', async () => {
  const { lie$, complete, trueState } = runWithLie('idle');
  await waitFor(() => expect(trueState()).toBe('stopped'));
  expect(complete).not.toHaveBeenCalled();
  lie$.next(quorum('stopped'));
  expect(complete).toHaveBeenCalledOnce();
});
