import { SpawnError } from '../base/errors/error-classes.js';
import { isWorkerFileNotFound } from '../base/errors/worker-file-not-found.js';
import { decodeError } from '../base/protocol/decode-error.js';
import type { Loss } from '../workers/link/link.js';
import type { ReadyFrame } from '../workers/pool-worker.js';
import type { PoolParts } from './pool-types.js';
import type { Shutdown } from './shutdown.js';

/** Starts the workers. Their states go to the quorum, and their frames and exits go to the dispatcher. */
export function connectWorkers(pool: PoolParts, shutdown: Shutdown, checkWorker: (frame: ReadyFrame) => void): void {
  const { workers, dispatcher, members, observers } = pool;

  const reportLoss = (id: number, loss: Loss): void => {
    if (loss.isPermanent) shutdown.fail(new SpawnError(loss.reason, { cause: loss.cause }));
    observers.workerLost(id, loss);
    if (workers.isStopping)
      shutdown.recordTeardownError(`worker ${id} ${loss.reason} before it had stopped`, loss.cause);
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
  workers.breaker.fatal$.subscribe((loss) => shutdown.fail(noWorkersError(loss)));

  workers.start((id, frame) => {
    if (frame.type === 'ready') checkWorker(frame);
    else if (frame.type !== 'stopped') dispatcher.receive(id, frame);
    else if (frame.error) shutdown.recordTeardownError(`worker ${id} failed in teardown`, decodeError(frame.error));
  });
}

export const noWorkersError = ({ reason, cause }: Loss): SpawnError =>
  new SpawnError(isWorkerFileNotFound(cause) ? cause.message : `no worker could be started: the last one ${reason}`, {
    cause,
  });
