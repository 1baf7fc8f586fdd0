import { createPool, type Pool, type PoolStatus } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { firstValueFrom } from 'rxjs';
import { vi } from 'vitest';
import { inVirtualTime, wait } from '../../support/fake-time.js';
import { type ClientTrace, runClient } from './client.js';
import type { Action, Job, Scenario } from './scenario.js';
import { type Execution, recordingSolver } from './solver.js';

/** Everything that could be observed from outside the pool while a scenario ran. */
export interface Trace {
  readonly scenario: Scenario;
  readonly clients: readonly ClientTrace[];
  readonly executions: readonly Execution[];
  readonly statuses: readonly PoolStatus[];
  /** The status when `close()` settled. */
  readonly status: PoolStatus;
  readonly closeError: unknown;
  readonly timersLeft: number;
}

/** Longer than any single wait of a solver, a source or a consumer, and than the interval of `status$`. */
const SETTLING_MS = 150;

/** Runs a scenario on inline workers in virtual time, and closes the pool. Rejects if anything hangs. */
export function simulate(scenario: Scenario): Promise<Trace> {
  return inVirtualTime(async () => {
    const executions: Execution[] = [];
    const statuses: PoolStatus[] = [];
    const worker = inlineWorker<Job, string>(recordingSolver(executions), {}, { faults: scenario.faults });
    const pool = createPool(worker, scenario.pool);
    const subscription = pool.status$.subscribe((status) => statuses.push(status));
    // The solver of an inline worker cannot be stopped, so its executions are ended here.
    subscription.add(
      pool.quorum$.subscribe(({ members }) => {
        for (const { id, state } of members) {
          if (state !== 'lost' && state !== 'stopped') continue;
          for (const execution of executions) if (id === `worker-${execution.worker}`) execution.endedAt ??= Date.now();
        }
      }),
    );

    const actions = Promise.all(scenario.actions.map((action) => perform(pool, action)));
    const clients = await Promise.all(scenario.clients.map((client) => runClient(pool, client)));
    await actions;
    await pool.onIdle();
    const closeError = await pool.close().catch((error) => error);
    subscription.unsubscribe();
    const status = await firstValueFrom(pool.status$);
    await wait(SETTLING_MS);
    return { scenario, clients, executions, statuses, status, closeError, timersLeft: vi.getTimerCount() };
  }, scenario);
}

async function perform(pool: Pool<Job, string>, action: Action): Promise<void> {
  await wait(action.at);
  switch (action.do) {
    case 'pause':
      pool.pause();
      await wait(action.ms);
      return pool.resume();
    case 'resize':
      return pool.resize(action.size);
    case 'setRate':
      return pool.setRate(action.rate);
    case 'terminate':
      return pool.terminate();
    default:
      // The final `close()` reports the same error.
      return pool.close({ waiting: action.do === 'close' ? 'finish' : 'cancel' }).catch(() => undefined);
  }
}
