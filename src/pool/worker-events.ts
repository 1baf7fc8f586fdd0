import type { SolverOffer } from '../base/contract/solver.js';
import { SpawnError } from '../base/errors/error-classes.js';
import { decodeError } from '../base/wire/decode-error.js';
import type { SerializerOffer } from '../base/wire/serializer-sample.js';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import type { ObserverHub } from '../dispatch/observer-hub.js';
import type { Members } from '../quorum/members.js';
import type { Loss } from '../workers/link/link.js';
import type { Supervisor } from '../workers/supervisor.js';

interface PoolParts {
  readonly workers: Supervisor;
  readonly dispatcher: Dispatcher;
  readonly members: Members;
  readonly observers: ObserverHub;
  /** Called with the solvers and the serializer of each worker, before it gets a task. */
  offered(offer: SolverOffer | undefined, values: SerializerOffer): void;
  /** Called when no task can ever run. */
  fail(error: SpawnError): void;
  teardownFailed(message: string, cause: unknown): void;
  changed(): void;
}

/** Starts the workers. Their states go to the quorum, and their frames and exits go to the dispatcher. */
export function connectWorkers(pool: PoolParts): void {
  const { workers, dispatcher, members, observers } = pool;

  const reportLoss = (id: number, loss: Loss): void => {
    if (loss.isPermanent) pool.fail(new SpawnError(loss.reason, { cause: loss.cause }));
    observers.workerLost(id, loss);
    if (workers.isStopping) pool.teardownFailed(`worker ${id} ${loss.reason} before it had stopped`, loss.cause);
  };

  workers.events$.subscribe((event) => {
    const { id, state$ } = event.worker;
    dispatcher.setWorkersStarting(workers.isStarting);
    switch (event.type) {
      case 'added':
        return members.add('worker', id, state$);
      case 'ready':
        observers.workerReady(id);
        return dispatcher.addWorker(id, event.ignoresAbort === true);
      case 'retiring':
        return dispatcher.retireWorker(id);
      case 'exit':
        if (event.loss) reportLoss(id, event.loss);
        else observers.workerStopped(id);
        return dispatcher.removeWorker(id, event.loss, event.running);
      case 'removed':
        return pool.changed();
    }
  });
  workers.breaker.fatal$.subscribe((loss) => pool.fail(noWorkersError(loss)));

  workers.start((id, frame) => {
    if (frame.type === 'ready') pool.offered(frame.offer, frame);
    else if (frame.type !== 'stopped') dispatcher.receive(id, frame);
    else if (frame.error) pool.teardownFailed(`worker ${id} failed in teardown`, decodeError(frame.error));
  });
}

export const noWorkersError = ({ reason, cause }: Loss): SpawnError =>
  new SpawnError(`no worker is left and none can be started: the last one ${reason}`, { cause });
