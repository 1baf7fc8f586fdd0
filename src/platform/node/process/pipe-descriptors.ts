/** The descriptors that a worker process inherits, besides those of its standard streams. */
export const DOWN = 3;
/** The pipe from the worker to the pool. It is separate from `DOWN`, so that writes can block while reads do not. */
export const UP = 4;
/** This pipe carries no data. It closes when the parent process exits. */
export const LIFELINE = 5;
export const LEASES = 6;
/** A file with the serialized `workerData`, if there is any. The preload reads and closes it. */
export const WORKER_DATA = 7;

/** The name of the symbol with which the preload marks a worker process. */
export const MARK = 'rearguard.worker';

/** The object that the preload script stores on `process` under `MARK`. */
interface WorkerProcess {
  /** Whether the worker file is also the entry point of the parent process. */
  readonly isProgram: boolean;
  /** Records that the parent has exited, so this process must kill its own subprocesses. */
  orphaned(): void;
}

/** Undefined unless a pool started this process as a worker. */
export const workerProcess = (): WorkerProcess | undefined => Reflect.get(process, Symbol.for(MARK));
