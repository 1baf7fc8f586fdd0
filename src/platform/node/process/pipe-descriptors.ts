/** The descriptors that a worker process inherits, besides those of its standard streams. */
export const DOWN = 3;
/** Separate from `DOWN`, so that a worker can write at once although it reads without waiting. */
export const UP = 4;
/** Nothing is sent here. It closes when the process of the pool is gone. */
export const LIFELINE = 5;
export const LEASES = 6;
/** A file with the serialized `workerData`, if there is any. The preload reads and closes it. */
export const WORKER_DATA = 7;

/** The name of the symbol with which the preload marks a worker process. */
export const MARK = 'rearguard.worker';

/** What the preload leaves under the mark. */
interface WorkerProcess {
  /** Its file is also the program that has opened its pool. */
  readonly isProgram: boolean;
  /** Says that the pool is gone, so that this process must end what it has started. */
  orphaned(): void;
}

/** Undefined unless a pool started this process as a worker. */
export const workerProcess = (): WorkerProcess | undefined => Reflect.get(process, Symbol.for(MARK));
